package e2e_test

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

func init() { reexec.Register("count", count) }

// count is a job that prints its input and each signal that it receives. It exits with status 4 on
// SIGUSR1.
func count(string) int {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGUSR1)
	var line string
	_, _ = fmt.Scan(&line)
	fmt.Println("read", line)
	for s := range signals {
		fmt.Println("signal", s)
		if s == syscall.SIGUSR1 {
			return 4
		}
	}
	return 0
}

// A terminal is the pseudo-terminal of one redlock invocation.
type terminal struct {
	keyboard io.Writer
	screen   process.Tail
}

// onTerminal starts the command on a terminal.
func (c *call) onTerminal() {
	c.t.Helper()
	outer, inner, err := pty.Open()
	require.NoError(c.t, err)
	c.cmd.Stdin, c.cmd.Stdout, c.cmd.Stderr = inner, inner, inner
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	c.start()
	require.NoError(c.t, inner.Close())
	c.terminal = &terminal{keyboard: outer}
	go func() { _, _ = io.Copy(&c.terminal.screen, outer) }() // returns when every process has closed the terminal
	c.t.Cleanup(func() {
		_ = outer.Close()
		if c.t.Failed() {
			c.t.Log(c.terminal.screen.String())
		}
	})
}

func (c *call) types(text string) {
	c.t.Helper()
	_, err := io.WriteString(c.terminal.keyboard, text)
	require.NoError(c.t, err)
}

func (c *call) shows(text string) func() bool {
	return func() bool { return strings.Contains(c.terminal.screen.String(), text) }
}

func role(t *testing.T, name, argument string) []string {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	return []string{"env", reexec.Variable(name, argument), program}
}

func TestJobOnATerminalReadsItAndIsInterruptedOnce(t *testing.T) {
	masters := start(t)
	c := masters.command(t, append([]string{"run", "lock"}, role(t, "count", "")...)...)
	c.onTerminal()

	c.types("hello\n")
	eventually(t, "the job has read", c.shows("read hello"))
	c.types("\x03")
	eventually(t, "the job is interrupted", c.shows("signal interrupt"))
	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGUSR1)) // the job prints any duplicate SIGINT before this signal

	assert.Equal(t, 4, c.end())
	eventually(t, "all output has arrived", c.shows("signal user defined"))
	assert.Equal(t, 1, strings.Count(c.terminal.screen.String(), "signal interrupt"))
}

func TestShellWithJobControl(t *testing.T) {
	masters := start(t)
	script := filepath.Join(t.TempDir(), "script")
	require.NoError(t, os.WriteFile(script, []byte(`
		set -m
		"$@" & # with a terminal, of which it is in the background
		wait $!
		echo background $?
	`), 0o600))
	c := masters.command(t, "run", "lock", "sh", "-c", "stty -a >/dev/null; echo said; exit 5")
	c.cmd.Args = append([]string{"sh", script, c.cmd.Path}, c.cmd.Args[1:]...)
	c.cmd.Path = "/bin/sh"
	c.onTerminal()
	eventually(t, "the job has ended", c.shows("background 5"))
	assert.Contains(t, c.terminal.screen.String(), "said")
}

// The terminal itself signals the job only for keys typed while the job is in the foreground.
// redlock must forward all other signals.
func TestSignalsFromOtherProcessesReachAJobOnATerminal(t *testing.T) {
	masters := start(t)
	job := []string{"run", "lock", "sh", "-c", "trap 'exit 5' INT; trap 'exit 6' HUP; echo runs; while :; do sleep 0.01; done"}
	c := masters.command(t, job...)
	c.onTerminal()
	eventually(t, "the job runs", c.shows("runs"))
	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGHUP))
	assert.Equal(t, 6, c.end())

	c = masters.command(t, job...)
	c.cmd.Args = append([]string{"sh", "-c", `set -m; "$0" "$@" & echo pid $! started; wait $!; echo ended $?`, c.cmd.Path}, c.cmd.Args[1:]...)
	c.cmd.Path = "/bin/sh"
	c.onTerminal()
	eventually(t, "the job runs in the background", c.shows("runs"))
	eventually(t, "the shell prints the pid", c.shows(" started"))
	_, pid, _ := strings.Cut(c.terminal.screen.String(), "pid ")
	var background int
	_, err := fmt.Sscan(pid, &background)
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(background, syscall.SIGINT))
	eventually(t, "the job is interrupted", c.shows("ended 5"))
}
