package period_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/period"
)

func TestAStoredScheduleHasTheSamePeriods(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	summer := time.Date(2026, time.June, 30, 12, 0, 0, 0, time.UTC)
	for stored, c := range map[period.Schedule]period.Calendar{
		"24h0m0s,Z,7200,0":             {Length: period.Day, Zone: time.UTC, Offset: 2 * time.Hour},
		"month,Europe/Berlin,-86400,0": {Length: period.Month, Zone: berlin, Offset: -24 * time.Hour},
		"168h0m0s,+01:00:00,0,0":       {Length: period.Week, Zone: time.FixedZone("CET", 3600)}, // unlike IANA's CET, it has no summer time
		"1h0m0s,Z,0,1782820800":        {Length: period.Hour, Zone: time.UTC, Since: summer},
		"1h0m0s,Z,0,1782824400":        {Length: period.Hour, Zone: time.UTC, Since: summer.Add(1)},
	} {
		assert.Equal(t, stored, c.Schedule())
		read, err := stored.Calendar()
		require.NoError(t, err)
		assert.Equal(t, stored, read.Schedule())
		assert.Equal(t, c.Length, stored.Length())
		assert.WithinDuration(t, c.At(summer).Start, read.At(summer).Start, 0, stored)
		assert.Equal(t, c.IsDue(c.At(summer)), read.IsDue(read.At(summer)), stored)
	}
}

func TestAnUnusableScheduleIsAnError(t *testing.T) {
	for _, stored := range []period.Schedule{"", "0s,Z,0,0", "-1ns,Z,0,0", "1h0m0s,Z,3600,0", "1h0m0s,Z,0", "1h0m0s,?,0,0", "1h0m0s,Mars/Olympus,0,0"} {
		_, err := stored.Calendar()
		assert.Error(t, err, stored)
	}
}

func TestNextIsAPeriodAndTomorrowIsADate(t *testing.T) {
	c := period.Calendar{Length: period.Day, Zone: time.UTC, Offset: 2 * time.Hour}
	for word, want := range map[string]string{"next": "2026-06-30", "Tomorrow": "2026-07-01"} {
		p, err := c.Lookup(word, time.Date(2026, time.June, 30, 1, 0, 0, 0, time.UTC))
		require.NoError(t, err)
		assert.Equal(t, want, p.ID, word)
	}
}
