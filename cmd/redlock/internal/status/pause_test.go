//go:build unix

package status_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

func TestSkipDoesNotTrustASinceThatMayHaveBeenRemoved(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	callWithSince(t, d, "job", 8)
	require.False(t, d.Try(fleettest.Call{Job: "job"}))

	for _, next := range []string{"next", "NEXT"} {
		refusal := d.Run(64, "skip -reason migration -for", next, "job").Stderr
		assert.Regexp(t, "-for "+d.ID(8)+" .* -for "+d.ID(1), refusal)
	}
	d.RequireStates(0, "job", "done")
	assert.Contains(t, d.Run(0, "skip -reason migration -for", d.ID(1), "job").Stdout, "run job for "+d.ID(1))
}

func TestTheNextPeriodFollowsAPauseAndItsEnd(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job", For: "previous"})
	callWithSince(t, d, "job", 8)
	assert.Contains(t, d.Run(0, "skip -reason migration -for next job").Stdout, "run job for "+d.ID(8))

	d.AwaitNextMillisecond()
	d.Succeed(fleettest.Call{Job: "job"})
	assert.Contains(t, d.Run(0, "skip -reason migration -for next job").Stdout, "run job for "+d.ID(1))
	assert.NotContains(t, d.Run(0, "status").Stdout, "paused")
}

func TestStatusShowsThatAJobIsPaused(t *testing.T) {
	t.Parallel()
	for _, lastRun := range []int{0, -1, -5} {
		d := fleettest.StartDaily(t)
		d.Succeed(fleettest.Call{Job: "job", For: d.ID(lastRun)})
		callWithSince(t, d, "job", 8)

		end := d.Calendar.At(d.Began.AddDate(0, 0, 8)).Start.Format(time.RFC3339)
		for _, command := range []string{"status", "status job", "status " + d.Schedule() + " job"} {
			assert.Contains(t, d.Run(0, command).Stdout, "paused by -since until "+end, "%s, last run on day %d", command, lastRun)
		}
	}
}
