package e2e_test

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// fillRecords stores n records on each of the servers.
func fillRecords(t *testing.T, n int, servers ...*process.Server) {
	t.Helper()
	const script = "for n = ARGV[1], ARGV[2] do redis.call('SET', 'job'..n..'#done:2025-06-28', ARGV[3], 'EX', 3600) end return 1"
	value := strings.Repeat("a", 40) + "/done web:4711 [expires 2100-01-01T00:00:00Z day] [period 2025-06-28] 2025-06-28T01:00:00Z"
	for _, s := range servers {
		for from := 0; from < n; from += 10_000 {
			_, err := s.Do("EVAL", script, "0", strconv.Itoa(from+1), strconv.Itoa(min(from+10_000, n)), value)
			require.NoError(t, err)
		}
	}
}

func keyCount(t *testing.T, s *process.Server) int {
	t.Helper()
	n, err := s.Dbsize()
	require.NoError(t, err)
	return n
}

func TestRepairShowsProgressOnATerminal(t *testing.T) {
	f := start(t)
	fillRecords(t, 300, f[0])
	c := f.command(t, "repair")
	c.onTerminal()
	assert.Zero(t, c.end())
	eventually(t, "the summary", func() bool { return strings.Contains(c.terminal.screen.String(), "records copied: 300") })
	assert.Contains(t, c.terminal.screen.String(), "checked 256 of 300 records\r\x1b[K")
}

func TestSIGINTEndsARepairThatWaitsForANode(t *testing.T) {
	f := start(t)
	fillRecords(t, 1, f[0])
	_, err := f[1].Do("CLIENT", "PAUSE", "3600000", "WRITE")
	require.NoError(t, err)
	c := f.command(t, "repair", "-connect-timeout", "1h").start()
	eventually(t, "repair waits", func() bool {
		info, _ := f[1].Do("INFO", "clients")
		return strings.Contains(fmt.Sprint(info), "blocked_clients:1")
	})
	require.NoError(t, c.cmd.Process.Signal(syscall.SIGINT))
	assert.Equal(t, int(syscall.SIGINT)-256, c.end())
}

func TestSoakRepairWaitsForANodeThatHangsOnlyAtFirst(t *testing.T) {
	soak.Only(t)
	for when, hang := range map[string]func(*process.Server) error{
		"at once":        (*process.Server).Pause,
		"after the scan": func(s *process.Server) error { _, err := s.Do("CLIENT", "PAUSE", "3600000", "WRITE"); return err },
	} {
		t.Run(when, func(t *testing.T) {
			f := start(t)
			fillRecords(t, 100_000, f[0])
			require.NoError(t, hang(f[1]))
			c := f.command(t, "repair", "-node-timeout", "50ms", "-connect-timeout", "5s")
			assert.Equal(t, 69, c.run()) // waiting for a timeout in every batch would exceed the test's limit
			assert.Contains(t, c.errors(), f[1].Addr())
			assert.Equal(t, 100_000, keyCount(t, f[2]))
			t.Log(c.errors())
		})
	}
}

func TestSoakRepairTakesLinearTime(t *testing.T) {
	soak.Only(t)
	measure := func(n int, args ...string) (took time.Duration) {
		t.Run(fmt.Sprint(n, args), func(t *testing.T) {
			f := fleet(process.Nodes(t, 3, process.Config{Args: args}))
			fillRecords(t, n, f[0], f[1])
			c, began := f.command(t, "repair", "-node-timeout", "50ms", "-connect-timeout", "5s"), time.Now()
			require.Zero(t, c.run())
			took = time.Since(began)
			assert.Equal(t, n, keyCount(t, f[2]))
			assert.Less(t, took, time.Minute)
			state := c.cmd.ProcessState
			t.Logf("%v, CPU %v, peak RSS %d kB", took, state.UserTime()+state.SystemTime(), state.SysUsage().(*syscall.Rusage).Maxrss)
		})
		return took
	}
	small := measure(10_000)
	measure(50_000)
	assert.Less(t, measure(100_000), 30*small, "quadratic time would be 100 times as long")
	measure(100_000, "--appendonly", "yes", "--appendfsync", "always")
}
