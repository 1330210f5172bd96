package main

import (
	"errors"
	"flag"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

func TestCrashClassifiesTheOutputOfAProcess(t *testing.T) {
	require.Equal(t, killLeak, crash("panic: deadlock: main bubble goroutine has exited but blocked goroutines remain"))
	require.Equal(t, killPanic, crash("panic: runtime error: index out of range"))
	require.Equal(t, killPanic, crash("fatal error: all goroutines are asleep"))
	require.Empty(t, crash("sim: job: EOF"))
}

func TestEveryMutantFitsTheSource(t *testing.T) {
	module, err := moduleFolder(t.Context())
	require.NoError(t, err)
	if err := verify(t.Context(), newLibrary(module), Catalog()); err != nil {
		t.Fatal(err)
	}
}

// skipUnlessSelected skips a test that patches the runtime, and so needs one exact version of Go.
func skipUnlessSelected(t *testing.T) {
	t.Helper()
	if flag.Lookup("test.run").Value.String() == "" {
		t.Skip("patches the runtime; select it with -run, as .ci/soak does")
	}
}

func TestTheSchedulerOverlayFitsThisVersionOfGo(t *testing.T) {
	skipUnlessSelected(t)
	_, err := schedulerFiles(t.Context(), ".", nil)
	if errors.Is(err, errDownloadedToolchain) {
		t.Skip(err)
	}
	require.NoError(t, err)
}

func TestEveryMutantHasAUniqueNameAndValidTrials(t *testing.T) {
	seen := map[string]bool{}
	for _, m := range Catalog() {
		require.False(t, seen[m.Name], m.Name)
		seen[m.Name] = true
		require.NotEmpty(t, m.Breaks, m.Name)
		require.NotEmpty(t, m.Edits, m.Name)
		require.NotEmpty(t, m.Killers, m.Name)
		require.NotEmpty(t, m.Trials, m.Name)
		for _, trial := range m.Trials {
			if trial.Test != "" { // verify checks that the test exists
				require.Empty(t, trial.Plan, m.Name)
				require.NotEmpty(t, trial.Package, m.Name)
				continue
			}
			maker, ok := catalog.Named(trial.Plan)
			require.True(t, ok, "%s: %s", m.Name, trial)
			p := maker.Make(1, nodes)
			if !slices.Equal(m.Killers, []string{check.CheckLook}) { // CheckLook applies even if an assumption is broken
				require.NotEqual(t, history.OutOfModel, p.Class, "%s: a bug shows where all assumptions hold", m.Name)
			}
		}
	}
	require.GreaterOrEqual(t, len(seen), 24)
}
