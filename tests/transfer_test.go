package tests

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestDetachEndsTheHandleAndKeepsTheKeys(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Minute)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
		work, cancel := lock.Context(t.Context())
		defer cancel()
		detach(t, lock)

		_, again := lock.Detach()
		for _, err := range []error{lock.Err(), context.Cause(work), again, lock.Extend(ctx, time.Hour), lock.Release(ctx)} {
			requireClass(t, redlock.ErrReleased, err)
			assert.ErrorContains(t, err, "detached")
		}
		assert.Zero(t, lock.Remaining())

		time.Sleep(time.Minute - time.Millisecond)
		require.NoError(t, c.client.Shutdown(ctx))
		assert.Equal(t, 3, c.holding(lock))
		assert.Equal(t, 3, c.commands(), "only the acquisition")
		c.clean(time.Millisecond)
	})
}

func TestDetachWaitsForTheNodesBeyondTheQuorum(t *testing.T) {
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		c.nodes[3].Slow(20 * time.Millisecond)
		lock := c.held(time.Minute)
		assert.Equal(t, 20*time.Millisecond, durationOf(func() { detach(t, lock) }))
		assert.Equal(t, 5, c.holding(lock))
	})
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		c.nodes[4].Hang()
		lock := c.held(time.Minute)
		assert.Equal(t, nodeTimeout, durationOf(func() { detach(t, lock) }))
	})
}

func TestDetachWaitsForANodeThatIsSeveralRequestsBehind(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Minute)
		synctest.Wait()
		c.nodes[2].Delete(lockName)
		c.nodes[2].Slow(10 * time.Millisecond)
		require.NoError(t, lock.Extend(ctx, time.Minute))
		require.NoError(t, lock.Extend(ctx, time.Minute))
		time.Sleep(15 * time.Millisecond) // the second extension is in flight, and the repair is queued
		assert.Equal(t, 5*time.Millisecond, durationOf(func() { detach(t, lock) }))
		time.Sleep(time.Second)
		assert.Zero(t, c.sent(node.OpHeal))
	})
}

func TestALockThatHasEndedCannotBeDetached(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Second)
		time.Sleep(time.Second)
		_, err := lock.Detach()
		requireClass(t, redlock.ErrLost, err)

		_, err = (*redlock.Lock)(nil).Detach()
		requireClass(t, redlock.ErrInvalid, err)
	})
}

func TestDoLeavesADetachedLockOnTheNodes(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		var ticket string
		require.NoError(t, c.client.Do(ctx, lockName, time.Minute, func(_ context.Context, lock *redlock.Lock) (err error) {
			ticket, err = lock.Detach()
			return err
		}))
		_, err := c.contender("worker").Resume(ctx, ticket, time.Minute)
		assert.NoError(t, err)
	})
}

func TestWaitersGetALockOnlyAfterItsTransferEnds(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock, err := c.client.Acquire(ctx, lockName, time.Minute)
		require.NoError(t, err)
		waiter := startWaiter(t, c.client)
		resumed, err := c.contender("worker").Resume(ctx, detach(t, lock), time.Minute)
		require.NoError(t, err)

		time.Sleep(10 * time.Second)
		require.Empty(t, waiter)
		c.orderHandoffs()
		require.NoError(t, resumed.Release(ctx))
		time.Sleep(instant)
		require.Len(t, waiter, 1)
		assert.NoError(t, (<-waiter).err)
	})
}

func TestReleaseTicketKeepsTryingAfterAnOutage(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		ticket := detach(t, c.held(time.Hour))
		c.each((*redlocktest.Node).Down)
		requireClass(t, redlock.ErrNoQuorum, c.client.ReleaseTicket(ctx, ticket))
		c.each((*redlocktest.Node).Up)
		c.clean(time.Minute)
	})
}

func TestReleaseTicketDeletesEvenIfItsContextHasEnded(t *testing.T) {
	for _, count := range []int{1, 3} {
		withNetwork(t, count, ms, func(t *testing.T, n *network) {
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			holder := n.client(t, nil)
			require.NoError(t, holder.ReleaseTicket(ended, detach(t, mustAcquire(t, holder, time.Hour))))

			unconnected, err := redlock.New(n.options(), nil)
			require.NoError(t, err)
			_ = unconnected.ReleaseTicket(ended, detach(t, mustAcquire(t, holder, time.Hour))) // Shutdown confirms it
			require.NoError(t, unconnected.Shutdown(t.Context()))
			mustAcquire(t, holder, time.Hour)
		})
	}
}

func TestAFailedNodeDoesNotConfirmTheReleaseOfAUsedTicket(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		ticket := detach(t, c.held(time.Minute))
		occupy("successor", time.Minute, c.nodes[1:]...)
		c.nodes[2].Down()
		requireClass(t, redlock.ErrNoQuorum, c.client.ReleaseTicket(t.Context(), ticket))
	})
}

func TestInvalidTicketsAndArgumentsSendNothing(t *testing.T) {
	withFixture(t, 3, &redlock.Options{KeyPrefix: "a:"}, func(t *testing.T, c *fixture) {
		ticket := detach(t, c.held(time.Minute))
		for want, bad := range map[string]struct {
			client *redlock.Client
			ticket string
		}{
			"empty":       {c.client, ""},
			"truncated":   {c.client, ticket[:len(ticket)-1]},
			`prefix "a:"`: {c.contender("no prefix"), ticket},
			"nil or zero": {nil, ticket},
		} {
			_, resumeErr := bad.client.Resume(ctx, bad.ticket, time.Minute)
			for _, err := range []error{resumeErr, bad.client.ReleaseTicket(ctx, bad.ticket)} {
				requireClass(t, redlock.ErrInvalid, err)
				assert.ErrorContains(t, err, want)
			}
		}
		_, err := c.client.Resume(ctx, ticket, 0)
		requireClass(t, redlock.ErrInvalid, err)
		assert.Equal(t, 3, c.commands())

		require.NoError(t, c.client.Close())
		_, err = c.client.Resume(ctx, ticket, time.Minute)
		requireClass(t, redlock.ErrClosed, err)
		requireClass(t, redlock.ErrClosed, c.client.ReleaseTicket(ctx, ticket))
	})
}

func TestATransferIsTracedAsAnEndAndAnAcquisition(t *testing.T) {
	var events []string
	note := func(event string, err error) { events = append(events, event+" "+redlock.Outcome(err)) }
	trace := &redlock.Trace{
		AcquireStart: func(context.Context, redlock.AcquireStartInfo) { note("start", nil) },
		Attempt:      func(_ context.Context, i redlock.AttemptInfo) { note("attempt", i.Err) },
		AcquireDone:  func(_ context.Context, i redlock.AcquireDoneInfo) { note("done", i.Err) },
		Ended:        func(_ context.Context, i redlock.EndedInfo) { note("ended", i.Err) },
	}
	withFixture(t, 3, &redlock.Options{Trace: trace}, func(t *testing.T, c *fixture) {
		lock := c.held(time.Minute)
		events = nil
		ticket := detach(t, lock)
		for range 2 {
			_, _ = c.client.Resume(ctx, ticket, time.Minute)
		}
		assert.Equal(t, []string{"ended released", "start ok", "attempt ok", "done ok", "start ok", "done denied"}, events)
	})
}

func TestALockMovesBetweenRedisClients(t *testing.T) {
	withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
		open := func() *redlock.Client {
			return guardedRedisClient(t, servers[0].Options(), servers[1].Options(), servers[2].Options())
		}
		ticket := detach(t, mustAcquire(t, open(), guard))
		lock, err := open().Resume(ctx, ticket, guard)
		require.NoError(t, err)
		_, err = open().Resume(ctx, ticket, guard)
		requireClass(t, redlock.ErrLost, err)

		require.NoError(t, open().ReleaseTicket(ctx, detach(t, lock)))
		synctest.Wait()
		for _, server := range servers {
			assert.Empty(t, server.Keys())
		}
	})
}

func TestReleaseTicketKeepsTryingIfItsContextEndsWhileItConnectsInAnOutage(t *testing.T) {
	withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
		holder := newNetwork(t, servers, ms, 0).client(t, nil)
		ticket := detach(t, mustAcquire(t, holder, time.Hour))

		network := newNetwork(t, servers, ms, 0)
		client := network.client(t, nil)
		time.Sleep(time.Minute) // the client must check its idle connections
		network.setFault(func(packet) fate { return fate{copies: -1} })

		ctx, cancel := context.WithTimeout(t.Context(), 1100*ms)
		defer cancel()
		require.ErrorIs(t, client.ReleaseTicket(ctx, ticket), redlock.ErrNoQuorum)

		network.setFault(func(packet) fate { return fate{} })
		time.Sleep(10 * time.Second)
		mustAcquire(t, holder, time.Hour)
	})
}
