package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/testkit/race"
)

func TestEveryPlanOfTheMatrixHasItsExpectedResult(t *testing.T) {
	if testing.Short() || race.Enabled {
		t.Skip("a long simulation, which .ci/soak runs without -short and the race detector")
	}
	t.Parallel()
	status, out := chaos(t, "-matrix", "-nodes", "3")
	require.Equal(t, exitPass, status, out)
	require.Contains(t, out, "PASS: all 27 plans gave the expected result")
	requireFitsTerminal(t, out)
}

func TestTheMatrixNamesWhatABackendCannotDo(t *testing.T) {
	testMatrixOnURLs(t)
}

func TestSoakTheMatrixRunsWhatABackendCanDo(t *testing.T) {
	soak.Only(t)
	testMatrixOnURLs(t, trial{"A0 kept: the same nodes for every client", "calm"})
}

// testMatrixOnURLs runs a matrix of one unsupported trial followed by the supported trials.
func testMatrixOnURLs(t *testing.T, supported ...trial) {
	process.Need(t)
	all := trials
	t.Cleanup(func() { trials = all })
	trials = append([]trial{{"A2 broken: a majority is flushed", "flush-majority"}}, supported...)
	_, urls := ownMasters(t, 3)
	status, out := chaos(t, "-backend", "urls", "-urls", strings.Join(urls, ","), "-yes", "-matrix")
	requirePass(t, status, out)
	require.Contains(t, strings.Join(strings.Fields(out), " "), "flush: not possible on this backend: it would modify a user-supplied server")
	require.Contains(t, out, "flush-majority: skipped")
	require.Contains(t, out, "Backend urls, 3 nodes")
	require.Contains(t, out, "gave the expected result; skipped 1 that this backend cannot run")
}

func TestSchedulesSetsTheSeedsOfTheMatrix(t *testing.T) {
	for args, want := range map[string]int{"-matrix": 20, "-matrix -schedules 3": 3, "-matrix -backend process": 1} {
		_, m, err := parseMode(strings.Fields(args)...)
		require.NoError(t, err)
		require.Equal(t, want, m.(matrixMode).seeds, args)
	}
}
