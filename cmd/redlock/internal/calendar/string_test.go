package calendar_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/calendar"
	"github.com/quorumlock/redlock/internal/jobs/period"
)

func TestAScheduleIsPrintedAsUsersWriteIt(t *testing.T) {
	for want, c := range map[string]period.Calendar{
		"-period minute -tz UTC -offset 10s":    {Length: period.Length(time.Minute), Offset: 10 * time.Second},
		"-period hour -tz UTC -offset 30m":      {Length: period.Length(time.Hour), Offset: 30 * time.Minute},
		"-period day -tz UTC -offset 2h":        {Length: period.Day, Offset: 2 * time.Hour},
		"-period week -tz UTC -offset -1h30m":   {Length: period.Week, Offset: -90 * time.Minute},
		"-period month -tz UTC -offset 1h0m10s": {Length: period.Month, Offset: time.Hour + 10*time.Second},
		"-period 10m -tz UTC -offset 0s":        {Length: period.Length(10 * time.Minute)},
	} {
		c.Zone = time.UTC
		assert.Equal(t, want, calendar.String(c))
	}
}
