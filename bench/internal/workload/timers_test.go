package workload_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/workload"
)

func TestTheCommandsOfTicksAndPingsArePredicted(t *testing.T) {
	for name, args := range map[string]string{
		"ticks during a run":          "-job 90s -rate 1/5m -tick 1m -contenders skip -hosts 3",
		"ticks from cron":             "-job 90s -rate 2/10m -tick 1m -contenders skip -short-lived",
		"ticks and Ping with fencing": "-job 1s -rate 1/5m -tick 10s -contenders skip -ping 7s -fencing",
		"fenced Ping during runs":     "-job 45s -rate 2/5m -tick 1m -contenders skip -ping 7s -fencing",
		"fenced Ping during locks":    "-job 45s -rate 3/m -ping 13s -fencing",
		"Ping between locks":          "-job 25s -rate 1/m -ping 10s -hosts 3",
		"Ping prevents idleness":      "-job 25s -rate 1/m -ping 4s",
		"waiters":                     "-job 45s -rate 2/5m -tick 1m -hosts 3 -ping 30s",
		"waiters from cron":           "-job 45s -rate 1/5m -tick 1m -hosts 3 -short-lived",
		"waiters that stay queued":    "-job 6s -rate 1/15s -tick 15s -hosts 5",
	} {
		sample := configure(t, "-masters 3 "+args).Sample(true)
		got, err := workload.Simulate(t.Context(), sample, 3)
		require.NoError(t, err, name)

		tolerance := 0.0
		if sample.Wait && sample.Contenders() > 0 {
			tolerance = 0.1 // polls have jitter
		}
		want := sample.Predict(3).Total()
		assert.InEpsilon(t, want.Received, got.Received, tolerance, name)
		assert.InEpsilon(t, want.Executed, got.Executed, tolerance, name)
	}
}

// The timers of a daily job cost over a hundred times as much as its run, and the sample has only a
// part of the day.
func TestADailyJobCostsWhatTheManualSaysOfItsTimers(t *testing.T) {
	type perMinute struct{ received, executed float64 } // for one host and node
	for args, want := range map[string]perMinute{
		"-tick 1m":              {received: 3, executed: 7},
		"-tick 1m -short-lived": {received: 7, executed: 9},
		"-ping 10s":             {received: 6 * 2, executed: 6 * 2},
		"-tick 1m -ping 10s":    {received: 6*2 + 2, executed: 6*2 + 6}, // the tick needs no PING of its own
	} {
		const hosts, nodes = 3, 3
		c := configure(t, "-masters 3 -hosts 3 -job 1s -rate 1/day "+args)
		sample := c.Sample(true)
		result, err := workload.Simulate(t.Context(), sample, nodes)
		require.NoError(t, err, args)

		_, perDay := c.SteadyState(sample, nodes, result)
		minutes := hosts * nodes * (24 * time.Hour).Minutes()
		assert.InEpsilon(t, want.received*minutes, perDay.Received, 0.02, args)
		assert.InEpsilon(t, want.executed*minutes, perDay.Executed, 0.02, args)
	}
}
