package e2e_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// onOneNode returns a command for the node at addr. It has the default timeouts, unlike the commands
// of a fleet.
func onOneNode(t *testing.T, addr string, args ...string) *call {
	c := fleet{}.command(t, args...)
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_NODES="+addr)
	return c
}

func TestSoakEveryCommandWaitsForOneSlowNode(t *testing.T) {
	soak.Only(t)
	for _, latency := range []time.Duration{70 * time.Millisecond, 300 * time.Millisecond} {
		server := process.Nodes(t, 1, process.Config{AppendOnly: true})[0]
		slow, err := proxy.Start(server.Addr(), 1)
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, slow.Close()) })
		slow.Add(proxy.Fault{Kind: proxy.Latency, Direction: proxy.ToClient, Min: latency})

		for _, line := range []string{
			"run -ttl 30s lock true",
			"once -ttl 30s -period day job true",
			"once -ttl 30s -period day job false", // skipped
			"status job",
			"inspect -all",
			"skip -for next -reason test job",
		} {
			timing := soak.Begin(t)
			c := onOneNode(t, slow.Addr(), strings.Fields(line)...)
			assert.Zero(timing, c.run(), "%s, with %v of latency", line, latency)
			assert.NotContains(timing, read(t, c.errs), "node timeout", line)
		}
	}
}

func TestSoakTheJobIsDeadBeforeItsLockExpiresOnOneHungNode(t *testing.T) {
	soak.Only(t)
	server := process.Nodes(t, 1, process.Config{})[0]
	written := filepath.Join(t.TempDir(), "written")
	c := onOneNode(t, server.Addr(), slices.Concat([]string{"run", "-ttl", "8s", "lock"}, role(t, "write", written))...).start()
	eventually(t, "the job starts", func() bool { return fileSize(written) > 10 })

	asked := time.Now()
	left, err := server.Do("PTTL", "lock")
	require.NoError(t, err)
	require.NoError(t, server.Pause())
	assert.Equal(t, 76, c.end())

	last, err := os.Stat(written)
	require.NoError(t, err)
	expiry := asked.Add(time.Duration(left.(int64)) * time.Millisecond)
	assert.Less(t, last.ModTime(), expiry, "the job outlived its lock")
}

func TestSoakSIGTERMDoesNotWaitLongForOneHungNode(t *testing.T) {
	soak.Only(t)
	for _, line := range []string{"run lock", "once -period day job"} {
		server := process.Nodes(t, 1, process.Config{})[0]
		c := onOneNode(t, server.Addr(), append(strings.Fields(line), "sh", "-c", "echo; exec sleep 60")...).start()
		c.awaitJob(t)
		require.NoError(t, server.Pause())

		timing, began := soak.Begin(t), time.Now()
		require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
		assert.Equal(t, int(syscall.SIGTERM)-256, c.end(), line)
		assert.Less(timing, time.Since(began), 3200*time.Millisecond, line)
	}
}
