package e2e_test

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

func TestSoakTheManualsMonitorKeepsRecordsThroughARollingRestart(t *testing.T) {
	soak.Only(t)

	// The manual's period ends at 02:00 UTC, which must not fall within the test.
	const offset, day = 2 * time.Hour, 24 * time.Hour
	if left := time.Until(time.Now().Add(-offset).Truncate(day).Add(day + offset)); left < 5*time.Minute {
		time.Sleep(left)
	}

	// The runs mostly sleep, so they must not be limited by -parallel.
	const step = time.Minute / 12
	var runs sync.WaitGroup
	for phase := step / 2; phase < time.Minute; phase += step {
		runs.Go(func() {
			t.Run(fmt.Sprint(phase, " after the first restart"), func(t *testing.T) { testRollingRestart(t, phase) })
		})
		time.Sleep(time.Second) // spreads the load
	}
	runs.Wait()
}

// settleRun matches the output of the manual's job.
var settleRun = regexp.MustCompile(`(?m)^settle \S+$`)

// testRollingRestart restarts the nodes 30 s apart and without their data. The monitor runs every minute,
// and one of its runs starts the given time after the first restart.
func testRollingRestart(t *testing.T, phase time.Duration) {
	h := startHost(t, "\nappendonly yes\n", "\nappendonly no\n")
	h.env = append(h.env, "REDLOCK_TTL=", "REDLOCK_NODE_TIMEOUT=", "REDLOCK_CONNECT_TIMEOUT=", "REDLOCK_RESTART_GUARD=30s")
	_, jobLine := fromCron(t)
	job := recipe.ParseCrontab(t, jobLine)
	monitor := recipe.ParseCrontab(t, recipe.Blocks(t, oncePage, "Get alerted")[2])

	h.runCrontab(job) // waits for the restart guard
	ran := settleRun.FindAllString(h.journal("settle"), -1)
	require.Len(t, ran, 1)
	h.run(0, typed(t, recipe.Code(t, oncePage, "Skip a run")))

	type event struct {
		at time.Duration
		do func()
	}
	events := []event{
		{at: phase, do: func() { h.runCrontab(monitor) }},
		{at: phase + time.Minute, do: func() { h.runCrontab(monitor) }},
	}
	for i := range h.masters {
		events = append(events, event{at: time.Duration(i) * 30 * time.Second, do: func() { h.masters[i : i+1].restartEmpty(t) }})
	}
	slices.SortFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })

	timing, began := soak.Begin(t), time.Now()
	for _, e := range events {
		time.Sleep(time.Until(began.Add(e.at)))
		assert.Less(timing, time.Since(began)-e.at, time.Second, "the previous event has delayed the event at %v", e.at)
		e.do()
	}

	h.runCrontab(job)
	assert.Equal(t, ran, settleRun.FindAllString(h.journal("settle"), -1), "the day's job runs once")
	assert.Regexp(t, ` skipped .*database migration`, h.run(0, "redlock status settle"))
	assert.Contains(t, h.journal("redlock"), "restored settle#done:")
}
