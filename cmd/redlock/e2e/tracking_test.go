package e2e_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// The locks of these tests have a TTL of ten minutes, so no extension is due within the time limit. Only a
// node's report can tell the holder of a lost key.

const statusLost = 76

// keyLosses are the ways in which a server loses the key "lock" without closing a connection.
var keyLosses = map[string]func(*testing.T, fleet){
	"flush":  func(t *testing.T, f fleet) { f.do(t, "FLUSHALL") },
	"delete": func(t *testing.T, f fleet) { f.do(t, "DEL lock") },
	"eviction": func(t *testing.T, f fleet) {
		for _, s := range f {
			require.NoError(t, s.Evict())
		}
	},
}

// startLongJob starts a job under the lock "lock", and waits until every server tracks the key. It returns
// the key's value.
func (f fleet) startLongJob(t *testing.T) (holder *call, value string) {
	t.Helper()
	holder = f.command(t, "run", "lock", "sh", "-c", "echo runs; exec sleep 600").start()
	holder.awaitJob(t)
	f.awaitTracking(t)

	value, _, err := f[0].Get("lock")
	require.NoError(t, err)
	return holder, value
}

// awaitTracking waits until every server has the key "lock" and tracks a key.
func (f fleet) awaitTracking(t *testing.T) {
	t.Helper()
	isUntracked := func(s *process.Server) bool { return !s.Tracks(1) }
	eventually(t, "the key is tracked", func() bool { return f.holds(t, "lock") == len(f) && !slices.ContainsFunc(f, isUntracked) })
}

// proxied makes the command reach each server through a proxy, and returns the proxies.
func (c *call) proxied() (proxies []*proxy.Proxy) {
	c.t.Helper()
	var urls []string
	for _, s := range c.masters {
		p, err := proxy.Start(s.Addr(), 1)
		require.NoError(c.t, err)
		c.t.Cleanup(func() { assert.NoError(c.t, p.Close()) })
		proxies = append(proxies, p)
		urls = append(urls, "redis://"+p.Addr())
	}
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_NODES="+strings.Join(urls, ","))
	return proxies
}

func (f fleet) forcedUnlock(t *testing.T, value string) *call {
	t.Helper()
	return f.command(t, "unlock", "lock", "-token", value, "-yes", "-reason", "a test", "-even-if-alive", "-delay", "1ms")
}

func TestTheJobIsStoppedWhenTheOnlyNodeLosesTheKey(t *testing.T) {
	for name, lose := range keyLosses {
		t.Run(name, func(t *testing.T) {
			master := fleet(process.Nodes(t, 1, process.Config{}))
			holder, _ := master.startLongJob(t)
			lose(t, master)
			assert.Equal(t, statusLost, holder.end())
		})
	}
}

func TestAForcedUnlockStopsTheJobOnOneNode(t *testing.T) {
	master := fleet(process.Nodes(t, 1, process.Config{}))
	holder, value := master.startLongJob(t)
	assert.Zero(t, master.forcedUnlock(t, value).run())
	assert.Equal(t, statusLost, holder.end())
}

func TestTheJobGoesOnWhenOneOfThreeNodesLosesTheKey(t *testing.T) {
	for name, lose := range keyLosses {
		t.Run(name, func(t *testing.T) {
			masters := start(t)
			holder, _ := masters.startLongJob(t)
			for range 3 {
				lose(t, masters[:1])
				masters.awaitTracking(t)
			}
			assert.Equal(t, 75, masters.command(t, "run", "lock", "true").run())

			require.NoError(t, syscall.Kill(holder.Pid(), syscall.SIGTERM))
			assert.Equal(t, int(syscall.SIGTERM)-256, holder.end())
			assert.NotContains(t, holder.errors(), "WARN")
		})
	}
}

// The commands that change the key reach the nodes much further apart than -delay, which gives the holder
// time to repair each node before the next one changes.
func TestRepairsDoNotUndoASlowUnlock(t *testing.T) {
	masters := start(t)
	holder, value := masters.startLongJob(t)

	unlock := masters.forcedUnlock(t, value)
	changesKey := func(args []string) bool { return strings.Contains(strings.Join(args, " "), value) }
	for i, p := range unlock.proxied()[1:] {
		lag := time.Duration(i+1) * 500 * time.Millisecond
		p.Add(proxy.Fault{Kind: proxy.Latency, Direction: proxy.ToServer, Match: changesKey, Min: lag})
	}

	require.Zero(t, unlock.run())
	assert.Equal(t, statusLost, holder.end())
	assert.Zero(t, masters.command(t, "run", "lock", "true").run())
}

// The holder sleeps through the takeover, and wakes when the final delete has reached only the first node.
func TestAHolderThatWakesDuringTheFinalDeleteRepairsNothing(t *testing.T) {
	masters := start(t)
	holder, value := masters.startLongJob(t)
	require.NoError(t, holder.Pause())

	unlock := masters.forcedUnlock(t, value)
	deletesMarker := func(args []string) bool {
		return !slices.Contains(args, value) && strings.Contains(strings.Join(args, " "), value)
	}
	proxies := unlock.proxied()
	for _, p := range proxies[1:] {
		p.Add(proxy.Fault{Kind: proxy.Hold, Direction: proxy.ToServer, Match: deletesMarker})
	}
	unlock.start()
	eventually(t, "the first marker is deleted", func() bool { return masters[:1].holds(t, "lock") == 0 })

	require.NoError(t, holder.Resume())
	assert.Equal(t, statusLost, holder.end())
	for _, p := range proxies {
		p.Heal()
	}
	assert.Zero(t, unlock.end())
	assert.Zero(t, masters.holds(t, "lock"))
}

func TestAJobRunsSilentlyWithoutTracking(t *testing.T) {
	for _, fault := range []proxy.Fault{{Kind: proxy.ErrorReply, Reply: "NOPERM"}, {Kind: proxy.Reset}} {
		t.Run(string(fault.Kind), func(t *testing.T) {
			masters := start(t)
			holder := masters.command(t, "run", "lock", "sh", "-c", "read line; true")
			input, err := holder.cmd.StdinPipe()
			require.NoError(t, err)
			fault.Commands = []string{"CLIENT TRACKING"}
			proxies := holder.proxied()
			for _, p := range proxies {
				p.Add(fault)
			}

			holder.start()
			for _, p := range proxies {
				eventually(t, "tracking is refused", func() bool { return p.Counts()[fault.Kind] > 0 })
			}
			require.NoError(t, input.Close())
			assert.Zero(t, holder.end())
			assert.Empty(t, holder.errors())
			masters.assertReleased(t)
		})
	}
}
