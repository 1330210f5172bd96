package duration_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/tools/duration"
)

func TestDurationsAsPeopleTypeThem(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "+5s": 5 * time.Second, ".5s": time.Second / 2, "30S": 30 * time.Second, "30\u00a0s": 30 * time.Second,
		"7d": 7 * day, "1.5d": 36 * time.Hour, "2w": 14 * day, "1d12h": 36 * time.Hour,
		"5min": 5 * time.Minute, "1h 30m": 90 * time.Minute, "1 Hour 30 minutes": 90 * time.Minute,
	} {
		got, err := duration.Parse(text)
		require.NoError(t, err, text)
		assert.Equal(t, want, got, text)
	}
}

func TestAmbiguousDurationsAreRejectedWithAFix(t *testing.T) {
	for text, want := range map[string]string{
		"30": "write 30s, 30m", "1.5": "write 1.5s", "1M": "M can mean months", "-5s": "is negative",
		"": "such as 90s", "s": "such as 90s", "1,5h": "1.5h", "1h30": "such as 90s", "00:30": "such as 90s",
		"1month": "such as 90s", "1e3s": "such as 90s", "--5s": "such as 90s",
		"200000d": "too long", "99999999999999999999s": "too long", "100000d 100000d": "too long",
	} {
		_, err := duration.Parse(text)
		assert.ErrorContains(t, err, want, text)
	}
}

func TestEveryGoDurationKeepsItsValue(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		want := time.Duration(random.Int64()>>random.IntN(63)) * time.Duration(1-2*random.IntN(2))
		got, err := duration.ParseSigned(want.String())
		require.NoError(t, err, want)
		require.Equal(t, want, got)
	}
}
