package cli

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/planfile"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/internal/testkit/race"
)

func TestSimulatedSchedulesHaveNoViolation(t *testing.T) {
	t.Parallel()
	count := "2000"
	if testing.Short() || race.Enabled {
		count = "50"
	}
	status, out := chaos(t, "-backend", "sim", "-schedules", count)
	require.Equal(t, exitPass, status, out)
	require.Contains(t, out, "overlaps 0")
	t.Log(out)
}

// violatingPlan returns a plan whose overlaps count as violations.
func violatingPlan() plan.Plan {
	maker, _ := catalog.Named("restart-forget")
	p := maker.Make(1, 3)
	p.Class, p.Breaks = history.InModel, ""
	return p
}

func TestTheFirstFailedSeedsKeepTheirHistories(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	r := &runner{console: console{out: &out}, backend: backend{name: "sim"}, nodes: 3, seed: 5, folder: t.TempDir()}

	p, sum := violatingPlan(), newTally()
	job := r.job(p.Name)
	job.Data, job.Count, job.Hash = &p, 12, true
	require.NoError(t, sim.Start(t.Context(), job, sum.add))
	require.Len(t, sum.failed, 12)

	r.printReplay(simulatedResult(p.Name, sum.worst))
	path := filepath.Join(r.folder, "failed-restart-forget", "5.jsonl")
	require.Contains(t, out.String(), "\nHistory: "+path+"\n")

	data, err := os.ReadFile(path)
	require.NoError(t, err)
	h, err := history.Decode(bytes.NewReader(data))
	require.NoError(t, err)
	require.Equal(t, sum.worst.Hash, h.Hash(), "the history of the failed run itself")

	kept, err := os.ReadDir(filepath.Dir(path))
	require.NoError(t, err)
	require.Len(t, kept, 10)
}

func TestSeedsThatPassWriteNothing(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(t.TempDir(), "report")
	status, out := chaos(t, "-backend", "sim", "-plan", "restart-forget", "-schedules", "3", "-out", folder)
	require.Equal(t, exitPass, status, out)
	require.NoDirExists(t, folder)
}

// The minimized plan must still reproduce the violation.
func TestAViolationIsShrunk(t *testing.T) {
	t.Parallel()
	p := violatingPlan()
	job := sim.Job{Data: &p, First: 1, Count: 1}
	var bad sim.Result
	require.NoError(t, sim.Start(context.Background(), job, func(r sim.Result) { bad = r }))
	require.Equal(t, exitFail, check.ExitStatus(bad.Verdict))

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
	if testing.Short() || race.Enabled {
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
	if testing.Short() || race.Enabled {
		count = "6"
	}
	for _, name := range []string{catalog.TicketsSetsName, catalog.TicketsSetsRestartsName} {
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
	if testing.Short() || race.Enabled {
		count = "4"
	}
	for name, nodes := range map[string]string{"losses": "5", "tickets-sets-losses": "3", "both-guards": "3"} {
		status, out := chaos(t, "-backend", "sim", "-nodes", nodes, "-plan", name, "-schedules", count)
		require.Equal(t, exitPass, status, out)
		require.Regexp(t, `grants during faults [1-9]\d*, after the loss guard's full delay [1-9]`, out)
	}
}
