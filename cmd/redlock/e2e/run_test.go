package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

func TestExitStatusIsThatOfTheJob(t *testing.T) {
	masters := start(t)
	for script, want := range map[string]int{
		"true": 0, "exit 1": 1, "exit 75": 75, "exit 125": 125, "exit 255": 255,
		"kill -KILL $$": 128 + 9, "kill -TERM $$": 128 + 15,
	} {
		assert.Equal(t, want, masters.command(t, "run", "lock", "sh", "-c", script).run(), script)
	}
	assert.Equal(t, 3, masters.command(t, "run", "help", "sh", "-c", "exit 3").run(), "a lock may have the name help")
	assert.Equal(t, 127, masters.command(t, "run", "lock", "no-such-job").run())
	assert.Equal(t, 126, masters.command(t, "run", "lock", "/etc/passwd").run())
	broken := filepath.Join(t.TempDir(), "broken")
	require.NoError(t, os.WriteFile(broken, []byte("no\x00program"), 0o700))
	assert.Equal(t, 126, masters.command(t, "run", "lock", broken).run())
	masters.assertReleased(t)
}

func TestOnlyOneOfTwoInvocationsRunsTheJob(t *testing.T) {
	masters := start(t)
	first := masters.command(t, "run", "-v", "-owner", "server-1", "lock", "sh", "-c", "echo runs; read line; echo $line")
	in, line, err := os.Pipe()
	require.NoError(t, err)
	first.cmd.Stdin = in
	first.start()
	eventually(t, "the first runs", func() bool { return first.output() != "" })
	eventually(t, "it says which outage its times allow for", func() bool { return strings.Contains(first.errors(), "of=5m8.7s") })

	second := masters.command(t, "run", "lock", "echo", "runs")
	assert.Equal(t, 75, second.run())
	assert.Empty(t, second.output()+second.errors(), "cron would mail it")

	second = masters.command(t, "run", "-v", "-held-exit", "0", "lock", "echo", "runs")
	assert.Equal(t, 0, second.run())
	assert.Empty(t, second.output())
	assert.Contains(t, second.errors(), "server-1")

	third := masters.command(t, "run", "-wait", "forever", "lock", "echo", "waited").start()
	_, err = line.WriteString("the end\n")
	require.NoError(t, err)
	assert.Equal(t, 0, first.end())
	assert.Equal(t, "runs\nthe end\n", first.output())
	assert.Equal(t, 0, third.end())
	assert.Equal(t, "waited\n", third.output())
}

func TestArgumentsAndOpenFilesArePassedToTheJob(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "--", "sh", "-c", `printf "%s\n" "$@" >&7; env | grep ^REDLOCK_ | grep -v "^REDLOCK_\(CI_RUN\|REQUIRE\|SERVERS\|SOAK\)=" | cut -d= -f1 | sort; ls -l /proc/self/fd/1`, "-v", "-nodes", "\xff", "--", "-h")
	name := filepath.Join(t.TempDir(), "seven")
	seven, err := os.Create(name)
	require.NoError(t, err)
	c.cmd.ExtraFiles = []*os.File{4: seven}
	assert.Equal(t, 0, c.run())
	assert.Equal(t, "-nodes\n\xff\n--\n-h\n", read(t, name))
	assert.True(t, strings.HasPrefix(c.output(), "REDLOCK_CONNECT_TIMEOUT\nREDLOCK_NAME\nREDLOCK_NODES\nREDLOCK_NODE_TIMEOUT\nREDLOCK_TOKEN\nREDLOCK_TTL\nREDLOCK_TTL_MS\n"), c.output())
	assert.Contains(t, c.output(), c.out, "there is no pipe in between")

	c = masters.command(t, "run", "-fencing", "lock", "sh", "-c", "echo $REDLOCK_FENCE")
	assert.Equal(t, 0, c.run())
	first, err := strconv.Atoi(strings.TrimSpace(c.output()))
	require.NoError(t, err)
	assert.Positive(t, first)

	c = masters.command(t, "run", "lock", "env")
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_NAME=another", "REDLOCK_FENCE=1")
	assert.Equal(t, 0, c.run())
	assert.Equal(t, 1, strings.Count(c.output(), "REDLOCK_NAME="))
	assert.Contains(t, c.output(), "REDLOCK_NAME=lock\n")
	assert.NotContains(t, c.output(), "REDLOCK_FENCE")
}

// The lock's keys are lost, and the job exits before an extension can detect that.
func TestALossDetectedAtReleaseIsReported(t *testing.T) {
	masters := start(t)
	masters.do(t, "ACL SETUSER default -client|tracking") // or the holder could repair each node before the next DEL
	c := masters.command(t, "run", "lock", "sh", "-c", "echo runs; read line")
	in, line, err := os.Pipe()
	require.NoError(t, err)
	c.cmd.Stdin = in
	c.start()
	c.awaitJob(t)
	for _, s := range masters {
		_, err := s.Do("DEL", "lock")
		require.NoError(t, err)
	}
	_, err = line.WriteString("the end\n")
	require.NoError(t, err)
	assert.Equal(t, 76, c.end())
}

func TestUsageErrors(t *testing.T) {
	for flags, want := range map[string]string{
		"":                            "name of a lock",
		"lock":                        "name of a lock",
		"-wait 5 lock true":           "-wait",
		"-ttl 5 lock true":            "ttl",
		"-ttl 5s -grace 5s lock true": "want at least 8.31s",
		"-grace 1m lock true":         "-ttl 30s is too short",
		"-leftovers x lock true":      "-leftovers",
		"-held-exit 256 lock true":    "-held-exit",
		"-frobnicate lock true":       "frobnicate",
	} {
		c := fleet{}.command(t, append([]string{"run", "-node-timeout", "200ms"}, strings.Fields(flags)...)...)
		assert.Equal(t, 64, c.run(), flags)
		assert.Contains(t, c.errors(), want)
	}
}

// allow grants ("+") or revokes ("-") the default user's permission to run the lock commands.
func allow(t *testing.T, sign string, masters fleet) {
	t.Helper()
	for _, s := range masters {
		_, err := s.Do("ACL", "SETUSER", "default", sign+"set", sign+"eval", sign+"evalsha")
		require.NoError(t, err)
	}
}

func TestUnreachableAndDenyingNodesGiveDifferentStatuses(t *testing.T) {
	masters := start(t)
	refused := masters.command(t, "run", "lock", "echo", "runs")
	allow(t, "-", masters[:2])
	assert.Equal(t, 77, refused.run())
	for _, s := range masters[:2] {
		require.NoError(t, s.Kill())
	}
	for _, wait := range []string{"0s", "100ms"} { // both waits end before the connect timeout
		away := masters.command(t, "run", "-node-timeout", "200ms", "-connect-timeout", "200ms", "-wait", wait, "lock", "echo", "runs")
		assert.Equal(t, 69, away.run())
		assert.Empty(t, refused.output()+away.output())
	}
}

func TestTimeout(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "-timeout", "200ms", "-grace", "100ms", "lock", "sh", "-c", "trap '' TERM; while :; do sleep 0.01; done")
	assert.Equal(t, 124, c.run())
	masters.assertReleased(t)
}

func TestLeftovers(t *testing.T) {
	masters := start(t)
	for policy, check := range map[string]func(c *call, pid string){
		"warn": func(c *call, pid string) {
			assert.False(t, hasEnded(pid))
			assert.Contains(t, c.errors(), pid)
			n, _ := strconv.Atoi(pid)
			require.NoError(t, syscall.Kill(-n, syscall.SIGKILL)) // the whole process group
		},
		"wait": func(c *call, pid string) { assert.Contains(t, c.output(), "daemon has ended") },
		"kill": func(c *call, pid string) {
			assert.True(t, hasEnded(pid))
			assert.NotContains(t, c.output(), "daemon has ended")
		},
	} {
		daemon := "sleep 600"
		if policy == "wait" {
			daemon = "sleep 0.3; echo daemon has ended"
		}
		apart := filepath.Join(t.TempDir(), "apart") // created once the daemon has its own process group
		c := masters.command(t, "run", "-leftovers", policy, "lock", "sh", "-c",
			"setsid sh -c 'echo $$; : >"+apart+"; "+daemon+"' & until [ -e "+apart+" ]; do sleep 0.01; done; exit 6")
		assert.Equal(t, 6, c.run(), policy)
		pid, _, _ := strings.Cut(c.output(), "\n")
		check(c, pid)
	}
}

func TestASignalAlsoEndsTheChildrenOfAShell(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", `
		(trap 'sleep 0.2; echo cleaned up; exit' TERM; echo runs; while :; do sleep 0.01; done) &
		wait`).start()
	c.awaitJob(t)
	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
	assert.Equal(t, int(syscall.SIGTERM)-256, c.end())
	assert.Equal(t, "runs\ncleaned up\n", c.output())
}

func TestResultAndMetrics(t *testing.T) {
	masters := start(t)
	folder := t.TempDir()
	result, metrics := filepath.Join(folder, "result"), filepath.Join(folder, "redlock.prom")
	run := func(want int, args ...string) (got map[string]any) {
		t.Helper()
		c := masters.command(t, append([]string{"run", "-result", result, "-metrics-file", metrics}, args...)...)
		assert.Equal(t, want, c.run())
		require.NoError(t, json.Unmarshal([]byte(read(t, result)), &got))
		return got
	}
	assert.Subset(t, run(0, "lock", "true"), map[string]any{"v": 1., "name": "lock", "outcome": "done", "child_exit": 0.})
	assert.Subset(t, run(75, "lock", "sh", "-c", "exit 75"), map[string]any{"outcome": "failed", "child_exit": 75.})
	assert.Subset(t, run(137, "lock", "sh", "-c", "kill -9 $$"), map[string]any{"outcome": "signalled", "child_signal": "killed"})
	assert.Subset(t, run(127, "lock", "no-such-job"), map[string]any{"outcome": "not_started"})
	assert.Subset(t, run(64, "-ttl", "1s", "-grace", "1s", "lock", "true"), map[string]any{"outcome": "invalid", "exit": 64.})
	assert.Subset(t, run(0, "other", "true"), map[string]any{"name": "other"})
	assert.Subset(t, run(124, "-timeout", "10ms", "lock", "sleep", "600"), map[string]any{"outcome": "timeout", "child_signal": "terminated"})
	for _, s := range masters {
		_, err := s.Do("SET", "lock", strings.Repeat("0", 40)+"/server-1")
		require.NoError(t, err)
	}
	assert.Subset(t, run(75, "lock", "true"), map[string]any{"outcome": "held", "holder": "server-1"})
	_, err := masters[2].Do("DEL", "lock")
	require.NoError(t, err)
	require.NoError(t, masters[0].Kill())
	require.NoError(t, masters[1].Kill())
	assert.Subset(t, run(69, "-node-timeout", "200ms", "-connect-timeout", "200ms", "lock", "true"), map[string]any{"outcome": "no_quorum"})

	text := read(t, metrics)
	for _, outcome := range []string{"done", "failed", "signalled", "held", "no_quorum"} {
		assert.Equal(t, 1, strings.Count(text, `redlock_run_ended_timestamp_seconds{lock="lock",outcome="`+outcome+`"} 1`), text)
	}
	assert.Contains(t, text, `redlock_run_exit_status{lock="lock"} 69`)
	assert.Equal(t, 1, strings.Count(text, "redlock_run_exit_status{lock=\"lock\"}"))
	assert.Equal(t, 6, strings.Count(text, `{lock="other"`), "one file may be for several locks")
	left, err := filepath.Glob(filepath.Join(folder, "*"))
	require.NoError(t, err)
	assert.Len(t, left, 2)
}

func TestFullDiskDoesNotChangeTheStatus(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "-result", "/proc/no/file", "lock", "sh", "-c", "exit 3")
	assert.Equal(t, 3, c.run())
	assert.Contains(t, c.errors(), "-result")
}

// Writing the log can block, for example on a terminal after Ctrl-S.
func TestABlockedLogDoesNotStopExtensions(t *testing.T) {
	masters := start(t)
	over := filepath.Join(t.TempDir(), "over")
	c := masters.expiringScript(t, "echo runs; until [ -e "+over+" ]; do sleep .1; done; echo done", "run", "-v")
	c.cmd.Stderr = fullPipe(t)
	c.start()
	c.awaitJob(t)

	allow(t, "-", masters[:2])
	before := scripts(t, masters[2])
	require.Eventually(t, func() bool { return scripts(t, masters[2]) >= before+2 }, limit, 50*time.Millisecond, "a failed extension is retried")
	allow(t, "+", masters[:2])
	require.NoError(t, os.WriteFile(over, nil, 0o600))

	assert.Equal(t, 0, c.end())
	assert.Equal(t, "runs\ndone\n", c.output())
	masters.assertReleased(t)
}

// fullPipe returns the write end of a pipe on which every write blocks.
func fullPipe(t *testing.T) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	fd := int(w.Fd())
	require.NoError(t, syscall.SetNonblock(fd, true))
	for err == nil {
		_, err = syscall.Write(fd, make([]byte, os.Getpagesize()))
	}
	require.ErrorIs(t, err, syscall.EAGAIN)
	require.NoError(t, syscall.SetNonblock(fd, false))
	return w
}

// scripts returns how many scripts a server has run.
func scripts(t *testing.T, s *process.Server) (calls int) {
	t.Helper()
	stats, err := s.Do("INFO", "commandstats")
	require.NoError(t, err)
	_, line, _ := strings.Cut(fmt.Sprint(stats), "cmdstat_evalsha:calls=")
	_, _ = fmt.Sscan(line, &calls)
	return calls
}

func TestCompletion(t *testing.T) {
	ask := func(args ...string) string {
		c := fleet{}.command(t, append(args, "--generate-shell-completion")...)
		assert.Equal(t, 0, c.run())
		return c.output()
	}
	assert.Contains(t, ask(), "\nunlock:")
	assert.Contains(t, ask("run", "--t"), "--ttl:")
	assert.Empty(t, ask("run", "lock", ""), "a job is the shell's to complete")
}

func TestRetryForOutlastsAFailoverDespiteANodeTimeout(t *testing.T) {
	t.Parallel()
	masters, failover := start(t)[:1], outages["demoted"]
	require.NoError(t, failover.begin(masters[0]))
	c := masters.command(t, "run", "-node-timeout", "20s", "-retry-for", "1h", "lock", "true").start()
	eventually(t, "the node has rejected a write", func() bool {
		stats, _ := masters[0].Do("INFO", "errorstats")
		return strings.Contains(fmt.Sprint(stats), "READONLY") || c.hasEnded()
	})

	require.NoError(t, failover.end(masters[0]))
	assert.Zero(t, c.end())
}
