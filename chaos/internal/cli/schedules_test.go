package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/planfile"
	"github.com/quorumlock/redlock/chaos/internal/verdict"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/sim"
	"github.com/quorumlock/redlock/chaos/testbed"
)

func TestSimulatedSchedulesHaveNoViolation(t *testing.T) {
	t.Parallel()
	count := "2000"
	if testing.Short() || testbed.Race {
		count = "50"
	}
	status, out := chaos(t, "-backend", "sim", "-schedules", count)
	require.Equal(t, exitPass, status, out)
	require.Contains(t, out, "overlaps 0")
	t.Log(out)
}

// The minimized plan must still reproduce the violation.
func TestAViolationIsShrunk(t *testing.T) {
	t.Parallel()
	maker, _ := plan.Named("restart-forget")
	p := maker.Make(1, 3)
	p.Class, p.Breaks = history.InModel, "" // so that the plan's overlaps count as violations
	job := sim.Job{Data: &p, First: 1, Count: 1}
	var bad sim.Result
	require.NoError(t, sim.Start(context.Background(), job, func(r sim.Result) { bad = r }))
	require.Equal(t, exitFail, verdict.Status(bad.Verdict))

	path, err := shrink(context.Background(), "sim", t.TempDir(), &p, &bad)
	require.NoError(t, err)
	smaller, seed, err := planfile.Read(path)
	require.NoError(t, err)
	require.Equal(t, uint64(1), seed)
	require.Less(t, len(smaller.Steps), len(p.Steps))
	require.NoError(t, sim.Start(context.Background(), sim.Job{Data: smaller, First: 1, Count: 1},
		func(r sim.Result) { require.Equal(t, bad.Verdict, r.Verdict) }))
}

func TestTheLowestSeedsThatDidNotPassAreListed(t *testing.T) {
	t.Parallel()
	sum := newTally()
	for seed := uint64(12); seed > 0; seed-- {
		sum.add(sim.Result{Seed: 2 * seed, Verdict: check.Violation})
		sum.add(sim.Result{Seed: 2*seed + 1, Verdict: check.AsPromised})
	}
	var out strings.Builder
	mode := schedulesMode{runner: &runner{console: console{out: &out}}}
	require.NoError(t, mode.printTally(&plan.Plan{}, sum, time.Second))
	require.Contains(t, out.String(), "lowest seeds that did not pass: [2 4 6 8 10 12 14 16 18 20]\n")
}

func TestTheRealTransportHasNoViolationInSimulatedTime(t *testing.T) {
	t.Parallel()
	count := "12"
	if testing.Short() || testbed.Race {
		count = "3"
	}
	for _, name := range []string{"random", "connections"} {
		status, out := chaos(t, "-backend", "wire", "-plan", name, "-schedules", count)
		require.Equal(t, exitPass, status, out)
		require.Contains(t, out, "overlaps 0")
	}
}

func TestTransfersAndLockSetsPassRandomSchedules(t *testing.T) {
	t.Parallel()
	count := "60"
	if testing.Short() || testbed.Race {
		count = "6"
	}
	for _, name := range []string{plan.TicketsSetsName, plan.TicketsSetsRestartsName} {
		for _, nodes := range []string{"3", "5"} {
			status, out := chaos(t, "-backend", "sim", "-nodes", nodes, "-plan", name, "-schedules", count)
			require.Equal(t, exitPass, status, out)
			require.Regexp(t, `(?s)transfers [1-9]\d*\nduplicated tickets [1-9].*lock sets [1-9]\d*\nwaits holding part of a set [1-9]`, out)
		}
	}
}

func TestRandomLossesAreSafeWithTheLossGuard(t *testing.T) {
	t.Parallel()
	count := "20"
	if testbed.Race {
		count = "4"
	}
	for name, nodes := range map[string]string{"losses": "5", "tickets-sets-losses": "3", "both-guards": "3"} {
		status, out := chaos(t, "-backend", "sim", "-nodes", nodes, "-plan", name, "-schedules", count)
		require.Equal(t, exitPass, status, out)
		require.Regexp(t, `grants during faults [1-9]\d*, after the loss guard's full delay [1-9]`, out)
	}
}
