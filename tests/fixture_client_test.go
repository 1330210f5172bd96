package tests

import (
	"cmp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/untracked"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	lockName    = "settle:2026-06-30"
	nodeTimeout = 50 * time.Millisecond // the default NodeTimeout
)

// driftOf returns the drift allowance that DefaultDrift subtracts from ttl.
func driftOf(ttl time.Duration) time.Duration { return ttl/100 + 2*time.Millisecond }

// A fixture is a client with in-memory nodes inside a synctest bubble. Durations are therefore
// exact, and a leaked goroutine fails the test.
type fixture struct {
	t      *testing.T
	nodes  []*redlocktest.Node
	client *redlock.Client
}

func withFixture(t *testing.T, count int, opts *redlock.Options, test func(t *testing.T, c *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(count)
		test(t, &fixture{t, nodes, redlocktest.NewClient(t, nodes, opts)})
	})
}

// withUntrackedFixture is like withFixture, but with an untrackedClient.
func withUntrackedFixture(t *testing.T, count int, opts *redlock.Options, test func(t *testing.T, c *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(count)
		test(t, &fixture{t, nodes, untrackedClient(t, nodes, opts)})
	})
}

// untrackedClient is like redlocktest.NewClient, but its nodes report no change to a key. A holder therefore
// finds a loss only at its next command, as it does with custom nodes or RESP2.
func untrackedClient(t *testing.T, nodes []*redlocktest.Node, opts *redlock.Options) *redlock.Client {
	t.Helper()
	own := *cmp.Or(opts, &redlock.Options{})
	own.NodeTimeout = cmp.Or(own.NodeTimeout, nodeTimeout)
	own.RetryFor = cmp.Or(own.RetryFor, -1)

	client, err := redlock.NewFrom(untracked.Conns(nodes), &own)
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// instant is a duration that is long enough for a handoff after orderHandoffs, and far shorter than
// any retry delay.
const instant = time.Microsecond

// orderHandoffs delays replies by a nanosecond, so that a release reaches every node before it
// wakes a waiter. Otherwise the waiter may outrun the deletes, and then misses a node or retries.
func (c *fixture) orderHandoffs() {
	c.each(func(n *redlocktest.Node) { n.Slow(time.Nanosecond) })
}

// contender returns a new client of the same nodes.
func (c *fixture) contender(owner string) *redlock.Client {
	c.t.Helper()
	return redlocktest.NewClient(c.t, c.nodes, &redlock.Options{Owner: owner})
}

// held acquires lockName with the fixture's client.
func (c *fixture) held(ttl time.Duration) *redlock.Lock {
	c.t.Helper()
	return mustAcquire(c.t, c.client, ttl)
}

// mustAcquire acquires lockName with TryAcquire, and fails the test on an error.
func mustAcquire(t *testing.T, client *redlock.Client, ttl time.Duration) *redlock.Lock {
	t.Helper()
	lock, err := client.TryAcquire(t.Context(), lockName, ttl)
	require.NoError(t, err)
	require.NotNil(t, lock)
	return lock
}

// occupy sets the key of lockName on nodes as if owner held the lock, and returns the value.
func occupy(owner string, ttl time.Duration, nodes ...*redlocktest.Node) (value string) {
	value = strings.Repeat("0123456789abcdef", 3)[:40] + "/" + owner
	for _, n := range nodes {
		n.Set(lockName, value, ttl)
	}
	return value
}

func (c *fixture) each(do func(n *redlocktest.Node)) {
	for _, n := range c.nodes {
		do(n)
	}
}

// sent returns how many commands with this operation arrived at all nodes.
func (c *fixture) sent(op node.Op) (count int) {
	c.each(func(n *redlocktest.Node) { count += n.Count(op) })
	return count
}

// commands returns how many commands arrived at all nodes.
func (c *fixture) commands() (count int) {
	c.each(func(n *redlocktest.Node) { count += len(n.Commands()) })
	return count
}

// holding returns how many nodes hold the lock's key.
func (c *fixture) holding(lock *redlock.Lock) (count int) {
	c.each(func(n *redlocktest.Node) {
		if value, _, _ := n.Get(lock.Name()); strings.HasPrefix(value, lock.Token()) {
			count++
		}
	})
	return count
}

// clean fails the test unless all nodes become empty within the given time.
func (c *fixture) clean(within time.Duration) {
	c.t.Helper()
	const step = time.Millisecond
	for waited := time.Duration(0); ; waited += step {
		synctest.Wait()
		keys := 0
		c.each(func(n *redlocktest.Node) { keys += n.Len() })
		if keys == 0 {
			return
		}
		if waited >= within {
			require.Failf(c.t, "not clean", "%d keys are left after %v", keys, within)
		}
		time.Sleep(step)
	}
}

// durationOf runs do and returns how long it took, in the bubble's time.
func durationOf(do func()) time.Duration {
	start := time.Now()
	do()
	return time.Since(start)
}

// withLeftover runs test with a stale key on the first of three nodes. Each subtest fails the other
// nodes in a different way, so that no quorum is possible without the first node.
func withLeftover(t *testing.T, ttl time.Duration, test func(t *testing.T, c *fixture)) {
	for name, fail := range map[string]func(nodes []*redlocktest.Node){
		"one down":    func(nodes []*redlocktest.Node) { nodes[0].Down() },
		"one hung":    func(nodes []*redlocktest.Node) { nodes[0].Hang() },
		"two down":    func(nodes []*redlocktest.Node) { nodes[0].Down(); nodes[1].Down() },
		"two restart": func(nodes []*redlocktest.Node) { restart(nodes...) },
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
				occupy("gone", ttl, c.nodes[0])
				fail(c.nodes[1:])
				test(t, c)
			})
		})
	}
}

func detach(t *testing.T, lock *redlock.Lock) string {
	t.Helper()
	ticket, err := lock.Detach()
	require.NoError(t, err)
	return ticket
}
