package redlocktest_test

import (
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestAKeyExpiresExactlyAfterItsTTL(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		ask(n, node.OpAcquire, "k", "a").vote(t, node.VoteYes, 0)
		time.Sleep(ttl - 1)
		_, left, ok := n.Get("k")
		assert.True(t, ok)
		assert.Equal(t, time.Duration(1), left)
		ask(n, node.OpAcquire, "k", "b").vote(t, node.VoteForeign, 0)

		time.Sleep(time.Nanosecond)
		_, _, ok = n.Get("k")
		assert.False(t, ok)
		assert.Equal(t, 0, n.Len())
		ask(n, node.OpExtend, "k", "a").vote(t, node.VoteAbsent, 0)
		ask(n, node.OpAcquire, "k", "b").vote(t, node.VoteYes, 0)
	})
}

func TestExtendNeverShortens(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		for _, c := range []struct{ before, after time.Duration }{
			{ttl - 1, ttl},
			{ttl, ttl},
			{ttl + 1, ttl + 1},
			{0, ttl}, // a key without an expiry gets one again
		} {
			n.Set("k", "a", c.before)
			ask(n, node.OpExtend, "k", "a").vote(t, node.VoteYes, 0)
			_, left, _ := n.Get("k")
			assert.Equal(t, c.after, left, "extended from %v", c.before)
		}
	})
}

func TestACommandWithoutTTLCreatesNoKey(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		for _, op := range []node.Op{node.OpAcquire, node.OpHeal} {
			var got node.Answer
			c := &node.Command{Op: op, Key: "k", Value: "a", TTL: time.Millisecond - 1}
			n.Send(node.NewRequest(c, timeout, func(a node.Answer) { got = a }))
			assert.Equal(t, node.VoteError, got.Vote)
			assert.Equal(t, 0, n.Len())
		}
	})
}

// skewed runs test in fake time, with a node whose clock the test controls.
func skewed(t *testing.T, test func(t *testing.T, n *redlocktest.Node, c *clock.Skewed)) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewSkewed(nil)
		n := redlocktest.NewNode("node-1", c)
		defer n.Close()
		ask(n, node.OpAcquire, "k", "a").vote(t, node.VoteYes, 0)
		test(t, n, c)
	})
}

func TestAStepForwardExpiresKeys(t *testing.T) {
	skewed(t, func(t *testing.T, n *redlocktest.Node, c *clock.Skewed) {
		c.Step(ttl - 1)
		assert.Equal(t, "a", get(t, n, "k"))
		c.Step(1)
		ask(n, node.OpAcquire, "k", "b").vote(t, node.VoteYes, 0)
	})
}

func TestAStepBackKeepsKeysLonger(t *testing.T) {
	skewed(t, func(t *testing.T, n *redlocktest.Node, c *clock.Skewed) {
		c.Step(-time.Hour)
		time.Sleep(time.Hour)
		_, left, ok := n.Get("k")
		assert.True(t, ok)
		assert.Equal(t, ttl, left)
		time.Sleep(ttl)
		assert.Equal(t, 0, n.Len())
	})
}

func TestStepBackRevivesOnlyExpiredKeysThatNoCommandAccessed(t *testing.T) {
	skewed(t, func(t *testing.T, n *redlocktest.Node, c *clock.Skewed) {
		ask(n, node.OpAcquire, "asked", "a").vote(t, node.VoteYes, 0)
		c.Step(ttl)
		ask(n, node.OpExtend, "asked", "a").vote(t, node.VoteAbsent, 0)
		assert.Equal(t, 0, n.Len())
		c.Step(-ttl)
		assert.Equal(t, "a", get(t, n, "k"))
		assert.Equal(t, 1, n.Len())
	})
}

func TestAFastClockExpiresKeysEarlyAndASlowOneLate(t *testing.T) {
	for rate, lives := range map[float64]time.Duration{2: ttl / 2, 1: ttl, 0.5: 2 * ttl} {
		skewed(t, func(t *testing.T, n *redlocktest.Node, c *clock.Skewed) {
			c.SetRate(rate) // nothing has passed since the key was set
			time.Sleep(lives - 1)
			assert.Equal(t, 1, n.Len(), "rate %v", rate)
			time.Sleep(time.Nanosecond)
			assert.Equal(t, 0, n.Len(), "rate %v", rate)
		})
	}
}

// Delays and timeouts simulate the network, so they do not use the node's clock.
func TestASkewedClockMovesNoTimeouts(t *testing.T) {
	skewed(t, func(t *testing.T, n *redlocktest.Node, c *clock.Skewed) {
		c.SetRate(100)
		n.Slow(20 * time.Millisecond)
		ask(n, node.OpAcquire, "slow", "a").vote(t, node.VoteYes, 20*time.Millisecond)
		n.Hang()
		ask(n, node.OpAcquire, "silent", "a").timesOut(t)
	})
}

func TestSetAndDeleteIgnoreTheOwner(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		ask(n, node.OpAcquire, "k", "a").vote(t, node.VoteYes, 0)
		n.Set("k", "b", time.Second)
		assert.Equal(t, "b", ask(n, node.OpRelease, "k", "a").vote(t, node.VoteForeign, 0).Value)
		assert.True(t, n.Delete("k"))
		ask(n, node.OpRelease, "k", "a").vote(t, node.VoteAbsent, 0)
		n.Set("k", "a", 1<<63-1) // the expiry overflows, and is treated as no expiry
		_, left, _ := n.Get("k")
		assert.Equal(t, time.Duration(-1), left)
	})
}

func TestExpiredKeysDoNotPileUp(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		for i := range 20_000 {
			n.Set(fmt.Sprint("k", i), "a", time.Millisecond)
			time.Sleep(time.Millisecond)
		}
		assert.Less(t, redlocktest.Keys(n), 2_500)
	})
}

// stopped is a clock that never advances. It is cheap to read, which keeps a long test fast.
type stopped struct{ clock.Clock }

func (stopped) Now() time.Duration { return 0 }

func TestCommandsAreTheLastHundredThousand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := redlocktest.NewNode("node-1", stopped{})
		defer n.Close()
		const all, kept = 120_345, 100_000
		n.DeliverLate(2, time.Second)
		for _, key := range []string{"first", "second"} {
			ask(n, node.OpAcquire, key, "late").timesOut(t)
		}
		for i := range all {
			c := &node.Command{Op: node.OpRelease, Key: strconv.Itoa(i)}
			n.Send(node.NewRequest(c, timeout, func(node.Answer) {}))
		}
		time.Sleep(time.Second)
		synctest.Wait() // the delayed commands arrive after their records were overwritten

		commands := n.Commands()
		require.Len(t, commands, kept)
		for i, c := range commands {
			if want := strconv.Itoa(all - kept + i); c.Key != want || c.Answer.Vote != node.VoteAbsent {
				t.Fatalf("record %d is %+v, want key %s and absent", i, c, want)
			}
		}
		assert.Equal(t, all, n.Count(node.OpRelease))
		assert.Equal(t, 2, n.Count(node.OpAcquire))
		assert.Equal(t, 0, n.Count(node.OpExtend))
	})
}

func TestRecordHasTheCommandAndItsResult(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		assert.Empty(t, n.Commands())
		ask(n, node.OpAcquire, "k", "a").vote(t, node.VoteYes, 0)
		ask(n, node.OpAcquire, "k", "b").vote(t, node.VoteForeign, 0)
		now := time.Now()
		assert.Equal(t, []redlocktest.Record{
			{Command: node.Command{Op: node.OpAcquire, Key: "k", Value: "a", TTL: ttl}, Arrived: now, Done: now,
				Answer: node.Answer{Vote: node.VoteYes}},
			{Command: node.Command{Op: node.OpAcquire, Key: "k", Value: "b", TTL: ttl}, Arrived: now, Done: now,
				Answer: node.Answer{Vote: node.VoteForeign, Value: "a"}},
		}, n.Commands())
	})
}

func TestForgetResetsTheFencingCounters(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		number := func(key string, fence int64) (got node.Answer) {
			c := &node.Command{Op: node.OpAcquire, Key: key, Value: "a", TTL: ttl, Fences: "fences", Stripe: 7, Fence: fence}
			n.Send(node.NewRequest(c, time.Second, func(a node.Answer) { got = a }))
			return got
		}
		assert.Equal(t, node.Answer{Vote: node.VoteYes, Fence: 1000}, number("k", 1000))
		assert.EqualValues(t, 1000, n.Fence("fences", 7))
		assert.Zero(t, n.Fence("fences", 8))
		n.Forget()
		assert.Equal(t, node.Answer{Vote: node.VoteYes, Fence: 1}, number("k", 1))

		assert.EqualValues(t, node.MaxFence, number("last", node.MaxFence).Fence)
		assert.Equal(t, node.VoteError, number("none left", 1).Vote)
		assert.Equal(t, 2, n.Len(), "no key without a number")
	})
}

func TestTheCountersAreOneKeyToDelete(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		c := &node.Command{Op: node.OpRaise, Fences: "fences", Stripe: 7, Fence: 5}
		n.Send(node.NewRequest(c, time.Second, func(node.Answer) {}))
		assert.False(t, n.Delete("k"))
		assert.EqualValues(t, 5, n.Fence("fences", 7))
		assert.True(t, n.Delete("fences"))
		assert.Zero(t, n.Fence("fences", 7))
		assert.False(t, n.Delete("fences"))
	})
}

func TestNodesHaveNamesInOrder(t *testing.T) {
	nodes := redlocktest.Nodes(2)
	assert.Equal(t, "node-1", nodes[0].String())
	assert.Equal(t, "node-2", nodes[1].String())
	assert.Equal(t, "node-2", nodes[1].Conn().String())
	assert.Empty(t, redlocktest.Nodes(0))
}
