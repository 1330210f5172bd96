package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/testkit/testenv"
)

// commandVariable is the environment variable that makes the test binary run the chaos command
// instead of the tests.
const commandVariable = "REDLOCK_CHAOS_COMMAND"

func TestMain(m *testing.M) {
	if os.Getenv(commandVariable) != "" {
		os.Exit(Main())
	}
	testenv.Clear()
	os.Exit(m.Run())
}

// parseMode parses and validates a command line without running it.
func parseMode(args ...string) (*flags, mode, error) {
	f, err := parse(args, console{io.Discard, io.Discard})
	if err != nil {
		return nil, nil, err
	}
	m, err := f.selectMode()
	return f, m, err
}

// chaos runs the command in this process.
func chaos(t *testing.T, args ...string) (status int, out string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if !strings.Contains(strings.Join(args, " "), "-out") {
		args = append(args, "-out", filepath.Join(t.TempDir(), "report"))
	}
	status = run(t.Context(), args, console{&stdout, &stderr})
	if f, _, err := parseMode(args...); err == nil && !f.list && !f.check {
		requireOneVerdict(t, status, stdout.String())
	}
	return status, stdout.String() + stderr.String()
}

func summary(t *testing.T, folder string) (s report.Summary) {
	data, err := os.ReadFile(filepath.Join(folder, report.SummaryFile))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(data, &s))
	return s
}

// command runs the command in a separate process, so that its goroutine leak check does not count
// the goroutines of other tests.
func command(t *testing.T, args ...string) (status int, out string) {
	t.Helper()
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(), commandVariable+"=1")
	data, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	status = cmd.ProcessState.ExitCode()
	requireOneVerdict(t, status, string(data))
	return status, string(data)
}

// requirePass ends a soak test unless the command exited with status 0. Status 3
// is inconclusive, and any other status fails the test.
func requirePass(t *testing.T, status int, out string) {
	t.Helper()
	skipIfInconclusive(t, status, out)
	require.Equal(t, exitPass, status, out)
}

func skipIfInconclusive(t *testing.T, status int, out string) {
	t.Helper()
	if status == exitInconclusive {
		soak.Inconclusive(t, "the run was inconclusive")
		t.Skip(out)
	}
}

func writePlan(t *testing.T, p *plan.Plan) (path string) {
	t.Helper()
	data, err := json.Marshal(p)
	require.NoError(t, err)
	path = filepath.Join(t.TempDir(), "plan.json")
	require.NoError(t, os.WriteFile(path, data, 0o666))
	return path
}

func readHistory(t *testing.T, folder string) *history.History {
	t.Helper()
	f, err := os.Open(filepath.Join(folder, report.HistoryFile))
	require.NoError(t, err)
	defer f.Close()
	h, err := history.Decode(f)
	require.NoError(t, err)
	return h
}
