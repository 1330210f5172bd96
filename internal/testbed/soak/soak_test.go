package soak

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A recorder notes failures instead of failing the test.
type recorder struct {
	testing.TB
	failed bool
}

func (r *recorder) Error(...any)          { r.failed = true }
func (r *recorder) Errorf(string, ...any) { r.failed = true }

// missLimit fails a timing assertion after a stall of the given length, and reports whether that
// failed the test.
func missLimit(t *testing.T, report string, stall time.Duration) (failed bool) {
	t.Setenv(reportEnv, report)
	r := &recorder{TB: t}
	assert.Fail(&Timing{r, func() time.Duration { return stall }}, "too slow")
	return r.failed
}

func TestMissedLimitFailsWithoutAStall(t *testing.T) {
	report := filepath.Join(t.TempDir(), "report")
	assert.True(t, missLimit(t, report, 0))
	assert.NoFileExists(t, report)
}

func TestMissedLimitIsInconclusiveAfterAStall(t *testing.T) {
	report := filepath.Join(t.TempDir(), "report")
	assert.False(t, missLimit(t, report, time.Second))
	text, err := os.ReadFile(report)
	require.NoError(t, err)
	assert.Contains(t, string(text), t.Name()+": the machine stalled for 1s")
	assert.Contains(t, string(text), "too slow")
}

func TestInconclusiveResultFailsIfItCannotBeRecorded(t *testing.T) {
	assert.True(t, missLimit(t, t.TempDir(), time.Second))
}
