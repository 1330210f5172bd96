package tests

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestAnExtensionRepairsAMinorityThatLostTheKey(t *testing.T) {
	for _, forgetful := range []int{1, 2} {
		withUntrackedFixture(t, 5, nil, func(t *testing.T, c *fixture) {
			lock := c.held(time.Second)
			for _, n := range c.nodes[:forgetful] {
				n.Forget()
			}
			time.Sleep(500 * time.Millisecond)
			require.NoError(t, lock.Extend(t.Context(), time.Second))
			synctest.Wait()
			assert.Equal(t, 5, c.holding(lock))
			c.coversValidity(lock)
			require.NoError(t, lock.Release(t.Context()))
			c.clean(0)
		})
	}
}

func TestOnlyNodesThatLostTheKeyAreRepaired(t *testing.T) {
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Second)
		c.nodes[1].Forget()
		require.NoError(t, lock.Extend(t.Context(), time.Second))
		synctest.Wait()
		require.Equal(t, 1, c.sent(node.OpHeal))
		require.Equal(t, 5, c.holding(lock))
	})
}

// The quorum confirms each extension long before the lagging node answers, so another
// extension always arrives while that node's repair is waiting to be sent.
func TestFrequentExtensionsDoNotStarveTheRepairOfALaggingNode(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock, lagging := c.held(time.Minute), c.nodes[2]
		synctest.Wait()
		lagging.Forget()
		c.each(func(n *redlocktest.Node) { n.Slow(3 * time.Millisecond) })
		lagging.Slow(10 * time.Millisecond)
		for range 20 {
			require.NoError(t, lock.Extend(t.Context(), time.Minute))
		}
		assert.Equal(t, 3, keys(c.nodes))
		assert.LessOrEqual(t, lagging.Count(node.OpHeal), 2, "at most two extensions precede the first repair")
	})
}

func TestAShortExtensionRepairsANodeForTheRestOfTheLock(t *testing.T) {
	for name, latency := range map[string]time.Duration{"denial before the quorum": 0, "denial after the quorum": 10 * ms} {
		t.Run(name, func(t *testing.T) {
			withUntrackedFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock, forgetful := c.held(time.Hour), c.nodes[2]
				time.Sleep(time.Minute)
				c.each(func(n *redlocktest.Node) { n.Slow(ms) })
				forgetful.Slow(latency)
				_, ttl, _ := forgetful.Get(lockName)
				expiry := time.Now().Add(ttl)
				forgetful.Forget()

				require.NoError(t, lock.Extend(t.Context(), time.Second))
				time.Sleep(100 * ms)

				_, want, _ := c.nodes[0].Get(lockName)
				_, left, _ := forgetful.Get(lockName)
				assert.GreaterOrEqual(t, left, want, "the key must allow for the drift of the whole hour")
				assert.Less(t, left, want+100*ms)

				// The repair itself must set that TTL, because the confirmation after it may fail.
				commands := forgetful.Commands()
				i := slices.IndexFunc(commands, func(r redlocktest.Record) bool { return r.Op == node.OpHeal })
				require.NotEqual(t, -1, i)
				assert.WithinRange(t, commands[i].Done.Add(commands[i].TTL), expiry, expiry.Add(100*ms))
			})
		})
	}
}
