package workload_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/bench/internal/workload"
)

func TestDurationFlagsAcceptTheUnitsOfTheCLI(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1m30s":         90 * time.Second,
		"2min":          2 * time.Minute,
		"1d":            24 * time.Hour,
		"1 hour 30 min": 90 * time.Minute,
	} {
		var c workload.Config
		assert.NoError(t, c.Flags().Parse([]string{"-job", text, "-ttl", text, "-loss-guard", text}))
		assert.Equal(t, []time.Duration{want, want, want}, []time.Duration{c.Workload.Duration, c.Workload.TTL, c.Workload.LossGuard}, text)
	}
}

func TestARateSetsTheIntervalBetweenJobs(t *testing.T) {
	for want, rates := range map[time.Duration][]string{
		time.Millisecond:       {"1e3/s", "1000/sec", "1/ms", "1/1000µs"},
		300 * time.Millisecond: {"200/m", "200/minute", "200 / min", "200 per minute", " 200  Per Minute ", "200 jobs/min", "200 a minute"},
		5 * time.Minute:        {"1/5m", "0.2/m", "1/4m60s", "1 per 5 minutes", "1 job every 5 min", "12 an hour", "6/.5h"},
		24 * time.Hour:         {"1/d", "1/day", "1/1d", "1/24h", "7/week"},
	} {
		for _, rate := range rates {
			var c workload.Config
			assert.NoError(t, c.Flags().Set("rate", rate), rate)
			assert.Equal(t, want, c.Workload.Interval, rate)
		}
	}
}
