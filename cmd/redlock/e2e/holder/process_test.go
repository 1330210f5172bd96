package holder_test

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

// The test binary also acts as the command, for tests that interrupt it or read its log.
func init() {
	reexec.Register("redlock", func(string) int { return app.Run(os.Args, os.Stdin, os.Stdout, os.Stderr) })
}

// command returns redlock as a process that is connected to the fleet, without a prefix.
func (f *fleet) command(args ...string) *exec.Cmd {
	f.Helper()
	cmd, err := reexec.Command("redlock", "")
	require.NoError(f, err)
	cmd.Args = append([]string{"redlock"}, args...)
	cmd.Env = append(cmd.Env, "REDLOCK_NODES="+strings.Join(f.urls, ","), "GORACE=atexit_sleep_ms=0",
		"REDLOCK_NODE_TIMEOUT="+limit.String(), "REDLOCK_CONNECT_TIMEOUT="+limit.String())
	return cmd
}

// interruptedUnlock starts an unlock, kills it when it prints a line with the given prefix, and
// returns its standard error.
func (f *fleet) interruptedUnlock(value, until string, flags ...string) string {
	f.Helper()
	cmd := f.command(append([]string{"unlock", name, "-prefix", "p:", "-token", value, "-yes", "-reason", "a test"}, flags...)...)
	errs, err := cmd.StderrPipe()
	require.NoError(f, err)
	require.NoError(f, cmd.Start())
	kill := func() { _ = cmd.Process.Kill() }
	defer func() { kill(); _ = cmd.Wait() }()
	defer time.AfterFunc(limit, kill).Stop()
	var said strings.Builder
	for lines := bufio.NewScanner(errs); lines.Scan(); {
		said.WriteString(lines.Text() + "\n")
		if strings.HasPrefix(lines.Text(), until) {
			return said.String()
		}
	}
	require.FailNow(f, "unlock never printed "+until, said.String())
	return ""
}
