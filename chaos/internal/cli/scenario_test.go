package cli

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

func scenarioFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "mine.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o666))
	return path
}

func TestAScenarioThatCannotRunExitsWithTheCause(t *testing.T) {
	for args, want := range map[string]string{
		"-command true":                    "add -scenario with a file or a name",
		"-scenario flush -backend sim":     "want a real-time backend",
		"-scenario flush -plan calm":       "-plan does not apply to -scenario",
		"-scenario flush -nodes 10":        "nodes: got 10, want 1 to 9",
		"-scenario flush -clients 0":       "must not be zero",
		"-scenario absent.yaml":            "neither a file nor a shipped scenario",
		"-scenario partition -duration 5s": "faults[1].for: got 2s, want 1ms to 1s",

		"-scenario partition -duration 1h -command ./absent.py": "the command cannot start",
		"-scenario " + scenarioFile(t, "nodes: 3\nfault: []"):   "mine.yaml:2: fault: unknown key",
	} {
		status, out := chaos(t, strings.Fields(args)...)
		require.Equal(t, exitCannotRun, status, "%s\n%s", args, out)
		require.Contains(t, out, want, args)
	}
}

func TestACommandThatNeverRunsItsJobIsInconclusive(t *testing.T) {
	t.Parallel()
	scenario := scenarioFile(t, "{nodes: 1, ttl: 100ms, duration: 100ms, recovery: 100ms, faults: []}")
	status, out := chaos(t, "-scenario", scenario, "-command", "false")
	require.Equal(t, exitInconclusive, status, out)
	require.Regexp(t, `never\s+connected`, out)
}

func TestFlagsOverrideAScenarioWithAnyValueThatItsFileCouldHave(t *testing.T) {
	t.Parallel()
	scenario, folder := scenarioFile(t, "{ttl: 100ms, recovery: 100ms, faults: []}"), t.TempDir()
	status, out := chaos(t, "-scenario", scenario, "-command", "false", "-nodes", "1", "-clients", "2", "-duration", "100ms", "-out", folder)
	require.Equal(t, exitInconclusive, status, out)
	h := readHistory(t, folder)
	require.Equal(t, 1, h.Nodes)
	require.Equal(t, 2, h.Clients)
	require.Equal(t, 100*time.Millisecond, h.Length)

	_, out = chaos(t, "-scenario", scenario, "-backend", "urls", "-urls", "redis://"+forbiddenAddr(t))
	require.Contains(t, out, "This run uses 1 of your Redis servers")
}

// The wrappers write to a FIFO, which reaches its end when all of them have exited.
func TestAnInterruptedScenarioLeavesNoCommandRunning(t *testing.T) {
	t.Parallel()
	for _, signal := range []os.Signal{os.Interrupt, syscall.SIGKILL} {
		fifo := filepath.Join(t.TempDir(), "fifo")
		require.NoError(t, exec.Command("mkfifo", fifo).Run())
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-scenario", scenarioFile(t, "{duration: 1h, recovery: 1h, faults: []}"), "-out", t.TempDir(),
			"-command", fmt.Sprintf("exec >%s; echo started; sleep 3600; true", fifo))
		cmd.Env = append(os.Environ(), commandVariable+"=1")
		require.NoError(t, cmd.Start())
		exited := make(chan error, 1)
		go func() {
			exited <- cmd.Wait()
			if w, err := os.OpenFile(fifo, os.O_RDWR, 0); err == nil { // unblocks Open if no wrapper started
				_ = w.Close()
			}
		}()
		wrappers, err := os.Open(fifo)
		require.NoError(t, err)
		lines := bufio.NewReader(wrappers)
		for range 3 { // one for each client
			_, err = lines.ReadString('\n')
			require.NoError(t, err)
		}
		require.NoError(t, cmd.Process.Signal(signal))
		_, err = io.ReadAll(lines)
		require.NoError(t, err)
		require.Error(t, <-exited)
		require.NoError(t, wrappers.Close())
	}
}

func TestSoakRedlockRunPassesTheSafeScenariosOnRealServers(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	cli := filepath.Join(t.TempDir(), "redlock")
	built, err := exec.Command("go", "build", "-o", cli, "github.com/quorumlock/redlock/cmd/redlock").CombinedOutput()
	require.NoError(t, err, "%s", built)
	for _, name := range []string{"minority-killed", "rolling-restart", "partition", "crashed-holder"} {
		t.Run(name, func(t *testing.T) {
			status, out := command(t, "-backend", "process", "-scenario", name, "-command", cli+" run -fencing job-1", "-out", t.TempDir())
			requirePass(t, status, out)
		})
	}
}

func TestSoakAWrapperThatTakesNoLockFails(t *testing.T) {
	soak.Only(t)
	status, out := command(t, "-scenario", "minority-killed", "-duration", "5s", "-command", "env", "-out", t.TempDir())
	require.Equal(t, exitFail, status, out)
	require.Contains(t, out, "FAIL: two clients held the lock")
}
