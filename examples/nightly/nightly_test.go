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

	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

// drain is how long a client may still be busy after its Close.
const drain = 2 * time.Second

func TestOneServerWorksTheOthersSkipAndTheLateOneFindsItDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(drain)
		var out strings.Builder
		require.NoError(t, run(t.Context(), &out, nil), out.String())
		requireStory(t, out.String())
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

func TestSoakTheStoryInRealTime(t *testing.T) {
	soak.Only(t)
	forEachFleet(t, soakStory)
}

func soakStory(t *testing.T, urls string) {
	var out strings.Builder
	timing := soak.Begin(t)
	err := run(t.Context(), &out, []string{"-nodes", urls, "-job", "bill:2026-07"})
	told := out.String()
	require.Equal(t, urls != "", strings.Contains(told, "the node crash is skipped"), told)
	require.NotContains(t, fmt.Sprint(err), "overlapped", told)
	recorded := strings.Count(told, "recorded bill:2026-07 as done")
	require.LessOrEqual(t, recorded, 1, told)

	require.NoError(timing, err, told)
	require.Equal(timing, 1, recorded, told)
	requireStory(timing, told)
}

func TestUnreachableNodesEndInFail(t *testing.T) {
	missing := fmt.Sprintf("unix://%[1]s/1,unix://%[1]s/2,unix://%[1]s/3", t.TempDir())
	var out strings.Builder
	err := run(t.Context(), &out, []string{"-wait", "100ms", "-nodes", missing})
	require.ErrorIs(t, err, errNotOnce)
	require.Regexp(t, `\nFAIL: .* ran 0 times\n$`, out.String())
}

func TestAnInterruptedStoryEndsWithTheInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(drain)
		ctx, cancel := context.WithTimeout(t.Context(), 3*step+step/2)
		defer cancel()
		var told strings.Builder
		require.ErrorIs(t, run(ctx, &told, nil), context.DeadlineExceeded)
		require.NotContains(t, told.String(), "as done")
	})
}

func TestWrongUsageIsExplained(t *testing.T) {
	for _, args := range [][]string{{"-nonsense"}, {"job"}, {"-wait", "0s"}} {
		var told strings.Builder
		require.ErrorIs(t, run(t.Context(), &told, args), errUsage)
		require.Contains(t, told.String(), "-nodes")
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

// requireStory checks that exactly one server worked, that the two others of
// those that started together skipped and named it, and that the late one left
// the finished job alone.
func requireStory(t require.TestingT, told string) {
	started := starts.FindAllStringSubmatch(told, -1)
	require.Len(t, started, 1, told)
	winner := started[0][1]

	others := map[string]bool{"server-1": true, "server-2": true, "server-3": true}
	require.True(t, others[winner], told)
	delete(others, winner)
	for _, skip := range skips.FindAllStringSubmatch(told, -1) {
		require.Equal(t, winner, skip[2], told)
		delete(others, skip[1])
	}
	require.Empty(t, others, told)

	found := finds.FindStringSubmatch(told)
	require.NotNil(t, found, told)
	require.Equal(t, winner, found[1], told)
	require.Regexp(t, extends, told, "the lock must have outlived its TTL")
	require.NotContains(t, told, "failed", told)
}
