package process_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// helperEnv, if set, makes the test binary call runHelper with its value instead of running tests.
const helperEnv = "REDLOCK_PROCESS_HELPER"

// hangGuard limits the wait for an event that must happen.
const hangGuard = time.Minute

func TestMain(m *testing.M) {
	if how := os.Getenv(helperEnv); how != "" {
		runHelper(how)
	}
	m.Run()
}

// runHelper starts a server, prints its pid, and exits or panics when standard input is closed.
func runHelper(how string) {
	s, err := process.Start(context.Background(), process.Config{})
	if err == nil && how == "killed while the server is paused" {
		err = s.Pause()
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	fmt.Println(s.Pid())
	_, _ = io.ReadAll(os.Stdin)
	if how == "panics" {
		panic("as a test may")
	}
	os.Exit(0)
}

func TestNoServerIsLeftBehind(t *testing.T) {
	process.Need(t)
	for _, how := range []string{"killed", "killed while the server is paused", "panics", "exits"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			self, err := os.Executable()
			require.NoError(t, err)
			helper := exec.Command(self)
			// The helper leaves its data folder behind, so it gets its own TMPDIR.
			helper.Env = append(os.Environ(), helperEnv+"="+how, "TMPDIR="+t.TempDir())
			stdin, err := helper.StdinPipe()
			require.NoError(t, err)
			stdout, err := helper.StdoutPipe()
			require.NoError(t, err)
			require.NoError(t, helper.Start())
			line, err := bufio.NewReader(stdout).ReadString('\n')
			require.NoError(t, err)
			var pid int
			_, err = fmt.Sscan(line, &pid)
			require.NoError(t, err, line)
			require.False(t, gone(pid))

			if strings.HasPrefix(how, "killed") {
				require.NoError(t, helper.Process.Kill())
			} else {
				require.NoError(t, stdin.Close())
			}
			_ = helper.Wait()
			require.Eventually(t, func() bool { return gone(pid) }, hangGuard, time.Millisecond)
		})
	}
}

// gone reports whether the process and all its threads have exited. A zombie counts as gone,
// because some containers have no init process that reaps orphans.
func gone(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	return err != nil || strings.Contains(string(stat), ") Z ") && len(threads) < 2
}
