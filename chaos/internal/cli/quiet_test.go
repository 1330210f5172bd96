package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/ourlock/idlejobs"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func TestSoakJobsBetweenIdlePeriodsRunOnce(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	const jobs = 20
	h, err := idlejobs.Run(t.Context(), idlejobs.Settings{Jobs: jobs, Seed: 1, NodeTimeout: 3 * quietTimeout})
	require.NoError(t, err)
	wrong, missing := judgeQuiet(h, jobs, 3*quietTimeout)
	assert.Empty(t, wrong)
	assert.Equal(t, jobs, idlejobs.Jobs(h))
	if len(missing) > 0 {
		soak.Inconclusive(t, strings.Join(missing, "; "))
	}
}

func TestAStallMakesFailedJobsInconclusiveButNotDuplicateJobs(t *testing.T) {
	for _, test := range []struct {
		second         idlejobs.Call
		stall          time.Duration
		wrong, missing bool
	}{
		{idlejobs.Call{Outcome: idlejobs.Held}, 0, false, false},
		{idlejobs.Call{Outcome: idlejobs.Held}, quietTimeout, false, true},
		{idlejobs.Call{Outcome: idlejobs.NoQuorum}, 0, true, false},
		{idlejobs.Call{Outcome: idlejobs.NoQuorum}, quietTimeout, false, true},
		{idlejobs.Call{Outcome: idlejobs.Ran}, quietTimeout, true, false},
		{idlejobs.Call{Outcome: idlejobs.Failed, Begun: time.Second}, quietTimeout, true, false},
	} {
		test.second.Op = "job"
		h := &idlejobs.History{Servers: 2, Nodes: 3, Stall: test.stall, Calls: []idlejobs.Call{{Op: "job", Outcome: idlejobs.Ran}, test.second}}
		wrong, missing := judgeQuiet(h, 1, quietTimeout)
		assert.Equal(t, test.wrong, len(wrong) > 0, "%+v: %v", test, wrong)
		assert.Equal(t, test.missing, len(missing) > 0, "%+v: %v", test, missing)
	}
}

func TestQuietTakesItsOwnFlagsOnly(t *testing.T) {
	for args, want := range map[string]string{
		"-jobs=10":                      "-jobs is for -plan quiet",
		"-plan=quiet -jobs=0":           "-jobs 0, want at least 1",
		"-plan=quiet -backend=sim":      "want process",
		"-plan=quiet -nodes=3":          "-nodes with -plan quiet",
		"-plan=quiet -client-processes": "-client-processes with -plan quiet",
	} {
		var out, errs strings.Builder
		status := run(t.Context(), strings.Fields(args), console{&out, &errs})
		assert.Empty(t, out.String(), args)
		assert.Equal(t, exitCannotRun, status, args)
		assert.Contains(t, errs.String(), want, args)
	}
	_, m, err := parseMode("-plan=quiet", "-jobs=7", "-seed=3", "-backend=process")
	require.NoError(t, err)
	assert.Equal(t, 7, m.(quietMode).jobs)
}
