package tests

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

// These tests cover the calls that follow a caller that has given up during a delay by the loss guard.

func TestAClientWithABrokenLinkDoesNotStarveAHealthyClient(t *testing.T) {
	sampling.SkipIfReduced(t)
	for unreachable := range 3 {
		withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
			opts := &redlock.Options{LossGuard: 10 * time.Second}
			broken := newNetwork(t, servers, ms, 0.2)
			broken.setFault(func(p packet) fate { return fate{cut: p.server == unreachable} })

			load := newLockLoad(t, time.Minute)
			load.startService(broken.client(t, opts), handler(2))
			healthy := load.startService(newNetwork(t, servers, ms, 0.2).client(t, opts), handler(2))
			load.running.Wait()
			assert.Greater(t, healthy.share(), 0.8, "without node %d", unreachable)
		})
	}
}

const longRetryMax = 30 * time.Second

// An abandonedDelay is a client whose caller has just given up, while one of three nodes has failed.
type abandonedDelay struct {
	client   *redlock.Client
	endFault func()
}

func (a abandonedDelay) doWithin(ctx context.Context, limit time.Duration) error {
	return a.client.Do(ctx, lockName, guard, nothing, redlock.WaitAtMost(limit))
}

// forEachAbandonedDelay runs test with each node down, and with each node hung.
func forEachAbandonedDelay(t *testing.T, test func(t *testing.T, a abandonedDelay)) {
	for name, fault := range map[string]struct{ begin, end func(*embedded.Node) }{
		"down": {begin: (*embedded.Node).Down, end: (*embedded.Node).Up},
		"hung": {begin: (*embedded.Node).Hang, end: (*embedded.Node).Resume},
	} {
		for failed := range 3 {
			t.Run(fmt.Sprintf("node %d is %s", failed, name), func(t *testing.T) {
				withNetwork(t, 3, ms, func(t *testing.T, n *network) {
					a := abandonedDelay{
						client:   n.client(t, &redlock.Options{LossGuard: guard, RetryMax: longRetryMax}),
						endFault: func() { fault.end(n.servers[failed]) },
					}
					fault.begin(n.servers[failed])
					defer a.endFault()

					require.ErrorIs(t, a.doWithin(t.Context(), time.Second), redlock.ErrNoQuorum)
					test(t, a)
				})
			})
		}
	}
}

func TestCallsAfterAnAbandonedDelaySucceedOnceTheNodeIsBack(t *testing.T) {
	forEachAbandonedDelay(t, func(t *testing.T, a abandonedDelay) {
		a.endFault()
		reconnected := time.Now().Add(time.Second) // the longest backoff of a dial

		for range 40 {
			began := time.Now()
			err := a.doWithin(t.Context(), 300*ms)
			if began.After(reconnected) {
				require.NoError(t, err)
			}
			time.Sleep(100 * ms)
		}
	})
}

func TestCallsAfterAnAbandonedDelayNameTheMissingNode(t *testing.T) {
	forEachAbandonedDelay(t, func(t *testing.T, a abandonedDelay) {
		for range 20 {
			err := a.doWithin(t.Context(), 200*ms)
			requireClass(t, redlock.ErrNoQuorum, err)
			require.ErrorContains(t, err, "(2 of 3 nodes said yes, need 3)")
			time.Sleep(100 * ms)
		}
	})
}

func TestAPatientCallerAfterAnAbandonedDelayGetsTheLockWithABareQuorum(t *testing.T) {
	forEachAbandonedDelay(t, func(t *testing.T, a abandonedDelay) {
		assert.NoError(t, a.doWithin(t.Context(), longRetryMax/2+guardWindow+time.Second))
	})
}

func TestALeftoverKeyDelaysTheCallsAfterAnAbandonedDelayLikeTheFirstCall(t *testing.T) {
	for occupied := range 3 {
		withFixture(t, 3, lossGuarded(), func(t *testing.T, c *fixture) {
			occupy("leftover", guard, c.nodes[occupied])
			do := func() (commands int) {
				before := c.commands()
				err := c.client.Do(t.Context(), lockName, guard, mustNotRun, redlock.WaitAtMost(400*ms))
				assert.ErrorContains(t, err, "to end the loss guard's delay")
				return c.commands() - before
			}

			first := do()
			assert.Less(t, do(), 2*first)
		})
	}
}

func TestACallerInLineDoesNotReportANodeThatHasReturnedAfterAnAbandonedDelay(t *testing.T) {
	withBareQuorum(t, func(t *testing.T, c *fixture) {
		doWithin := func(limit time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			return c.client.Do(ctx, lockName, guard, nothing)
		}
		require.ErrorIs(t, doWithin(time.Second), redlock.ErrNoQuorum)
		first := startWaiter(t, c.client) // gives its bare quorum back, and backs off
		time.Sleep(ms)
		require.ErrorIs(t, doWithin(ms), redlock.ErrNoQuorum)

		c.nodes[2].Up()
		require.NoError(t, c.client.TryDo(t.Context(), "other", guard, nothing))
		assert.NotErrorIs(t, doWithin(ms), redlock.ErrNoQuorum)
		assert.NoError(t, (<-first).err)
	})
}
