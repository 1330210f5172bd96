package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// drain is how long a client's goroutines may keep running after Close.
const drain = 2 * time.Second

func TestOneServerWorksTheOthersSkipAndTheLateOneFindsItDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(drain)
		var out strings.Builder
		require.NoError(t, run(t.Context(), &out, nil), out.String())
		requireExpectedOutput(t, out.String())
		require.Contains(t, out.String(), "node-1    crashed")
		require.Regexp(t, `\nPASS: .* ran exactly once\n$`, out.String())
	})
}

// A fleetTest receives the value for the -nodes flag.
type fleetTest func(t *testing.T, urls string)

func forEachFleet(t *testing.T, test fleetTest) {
	t.Run("in memory", func(t *testing.T) { test(t, "") })
	t.Run("process", func(t *testing.T) {
		var urls []string
		for _, s := range process.Nodes(t, 5, process.Config{}) {
			urls = append(urls, "redis://"+s.Addr())
		}
		test(t, strings.Join(urls, ","))
	})
}

func TestSoakTheScenarioInRealTime(t *testing.T) {
	soak.Only(t)
	forEachFleet(t, soakScenario)
}

func soakScenario(t *testing.T, urls string) {
	var out strings.Builder
	timing := soak.Begin(t)
	err := run(t.Context(), &out, []string{"-nodes", urls, "-job", "bill:2026-07"})
	printed := out.String()
	require.Equal(t, urls != "", strings.Contains(printed, "the node crash is skipped"), printed)
	require.NotContains(t, fmt.Sprint(err), "overlapped", printed)
	recorded := strings.Count(printed, "recorded bill:2026-07 as done")
	require.LessOrEqual(t, recorded, 1, printed)

	require.NoError(timing, err, printed)
	require.Equal(timing, 1, recorded, printed)
	requireExpectedOutput(timing, printed)
}

func TestUnreachableNodesEndInFail(t *testing.T) {
	missing := fmt.Sprintf("unix://%[1]s/1,unix://%[1]s/2,unix://%[1]s/3", t.TempDir())
	var out strings.Builder
	err := run(t.Context(), &out, []string{"-wait", "100ms", "-nodes", missing})
	require.ErrorIs(t, err, errNotOnce)
	require.Regexp(t, `\nFAIL: .* ran 0 times\n$`, out.String())
}

func TestAnInterruptedScenarioReturnsTheContextsError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(drain)
		ctx, cancel := context.WithTimeout(t.Context(), 3*step+step/2)
		defer cancel()
		var printed strings.Builder
		require.ErrorIs(t, run(ctx, &printed, nil), context.DeadlineExceeded)
		require.NotContains(t, printed.String(), "as done")
	})
}

func TestWrongUsageIsExplained(t *testing.T) {
	for _, args := range [][]string{{"-nonsense"}, {"job"}, {"-wait", "0s"}} {
		var printed strings.Builder
		require.ErrorIs(t, run(t.Context(), &printed, args), errUsage)
		require.Contains(t, printed.String(), "-nodes")
	}
}

func TestVerdictFindsOverlapRepetitionAndIdleness(t *testing.T) {
	cases := map[string]struct {
		play  func(l *ledger)
		wrong string
	}{
		"once":       {func(l *ledger) { l.begin("p")("a") }, ""},
		"never":      {func(*ledger) {}, "ran 0 times"},
		"incomplete": {func(l *ledger) { l.begin("p")("") }, "did not complete"},
		"twice, one after the other": {func(l *ledger) {
			l.begin("p")("a")
			l.begin("p")("b")
		}, "ran 2 times"},
		"twice, at the same time": {func(l *ledger) {
			end := l.begin("p")
			l.begin("p")("b")
			end("a")
		}, "1 of 2 runs overlapped another"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			l := new(ledger)
			c.play(l)
			err := verdict(l, "p")
			if c.wrong == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorIs(t, err, errNotOnce)
			require.ErrorContains(t, err, c.wrong)
		})
	}
}

var (
	starts  = regexp.MustCompile(`(server-\d) +step 1 of`)
	skips   = regexp.MustCompile(`(server-\d) +skipped the job: the lock is held by (server-\d)`)
	finds   = regexp.MustCompile(`server-4 +nothing to do: (server-\d) already completed the job`)
	extends = regexp.MustCompile(`step 8 of 8 \(extensions: [3-9],`)
)

// requireExpectedOutput checks that exactly one server ran the job, that the other two skipped the
// job and named that server, and that the late server found the job already done.
func requireExpectedOutput(t require.TestingT, printed string) {
	started := starts.FindAllStringSubmatch(printed, -1)
	require.Len(t, started, 1, printed)
	winner := started[0][1]

	others := map[string]bool{"server-1": true, "server-2": true, "server-3": true}
	require.True(t, others[winner], printed)
	delete(others, winner)
	for _, skip := range skips.FindAllStringSubmatch(printed, -1) {
		require.Equal(t, winner, skip[2], printed)
		delete(others, skip[1])
	}
	require.Empty(t, others, printed)

	found := finds.FindStringSubmatch(printed)
	require.NotNil(t, found, printed)
	require.Equal(t, winner, found[1], printed)
	require.Regexp(t, extends, printed, "the lock must have outlived its TTL")
	require.NotContains(t, printed, "failed", printed)
}
