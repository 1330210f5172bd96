package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/internal/wait"
)

// runsLasting returns a scenario for each number of seconds, which is also its name.
func runsLasting(seconds ...time.Duration) (runs []*scenarioRun) {
	for _, s := range seconds {
		runs = append(runs, &scenarioRun{name: fmt.Sprint(int(s)), resolved: harness.Scenario{Duration: s * time.Second}})
	}
	return runs
}

// sleeper returns an executor that logs when a scenario starts, and then sleeps for its length.
func sleeper() executor {
	began := time.Now()
	return func(ctx context.Context, r *scenarioRun, log io.Writer) execution {
		fmt.Fprintf(log, "%s starts at %v\n", r.name, time.Since(began))
		return execution{err: wait.For(ctx, r.usualLength())}
	}
}

func TestAPoolStartsLongScenariosEarlyAndReportsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := runsLasting(10, 7, 20, 40)
		p := startPool(t.Context(), runs, 2, sleeper())
		defer p.stop()

		var out, progress strings.Builder
		for _, r := range runs {
			require.NoError(t, p.wait(r, console{out: &out, err: &progress}).err)
		}
		require.Equal(t, "10 starts at 0s\n7 starts at 30s\n20 starts at 10s\n40 starts at 1s\n", out.String())
		require.Equal(t, "  (after 25 s, 1 of 4 scenarios have finished)\n", progress.String())
	})
}

func TestACancelledScenarioGivesItsTurnToTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := runsLasting(50, 40, 30, 5)
		p := startPool(t.Context(), runs, 2, sleeper())
		defer p.stop()

		time.Sleep(3 * time.Second)
		p.cancel(runs[2])
		p.cancel(runs[1])

		var out strings.Builder
		require.NoError(t, p.wait(runs[3], console{out: &out}).err)
		require.Equal(t, "5 starts at 3s\n", out.String())
	})
}

func TestAStoppedPoolKeepsTheResultsOfTheFinishedScenarios(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := runsLasting(50, 3, 5)
		p := startPool(t.Context(), runs, 2, sleeper())

		time.Sleep(7 * time.Second)
		p.stop()
		require.False(t, p.hasResult(runs[0]))
		require.False(t, p.hasResult(runs[1]))
		require.True(t, p.hasResult(runs[2]))
	})
}
