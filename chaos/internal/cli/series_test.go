package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

func TestOnlyConformanceWithOurClientOnEmbeddedNodesIsParallelByDefault(t *testing.T) {
	for args, want := range map[string]int{
		"-scenario conformance":                          5,
		"-scenario conformance -parallel 1":              1,
		"-scenario conformance -driver a":                1,
		"-scenario conformance -driver a -parallel 3":    3,
		"-scenario conformance -command a":               1,
		"-scenario conformance -backend process":         1,
		"-scenario all":                                  1,
		"-scenario partition,crashed-holder -parallel 2": 2,
	} {
		_, mode, err := parseMode(strings.Fields(args)...)
		require.NoError(t, err, args)
		m := mode.(*scenarioMode)
		require.NoError(t, m.load(), args)
		require.Equal(t, want, m.parallelism(), args)
	}
}

// lastingScenario writes a scenario without faults to the file NAME.yaml, and returns its path.
func lastingScenario(t *testing.T, name string, length time.Duration) string {
	path := filepath.Join(t.TempDir(), name+".yaml")
	text := fmt.Sprintf("{nodes: 1, clients: 2, ttl: 100ms, duration: %v, recovery: 100ms, faults: []}", length)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o666))
	return path
}

func TestAnInterruptedRunReportsTheScenariosThatFinishedAheadOfTheirTurn(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	list := lastingScenario(t, "endless", time.Hour) + "," + lastingScenario(t, "brief", 100*time.Millisecond)
	args := []string{"-scenario", list, "-parallel", "2", "-command", "false", "-out", folder}

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var out strings.Builder
	status := make(chan int)
	go func() { status <- run(ctx, args, console{out: &out, err: &out}) }()

	require.Eventually(t, func() bool { return isFile(filepath.Join(folder, "brief", report.IndexFile)) }, 10*time.Minute, 10*time.Millisecond)
	interrupt()
	require.Equal(t, exitCannotRun, <-status, &out)
	require.Regexp(t, `(?s)scenario endless.*scenario brief.*INCONCLUSIVE brief: .*INCONCLUSIVE: interrupted`, out.String())

	page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
	require.NoError(t, err)
	require.Contains(t, string(page), unfinished)
	require.Contains(t, string(page), "brief/"+report.HistoryFile)
}
