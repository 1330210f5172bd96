package tests

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestResumeGivesANewTokenFenceAndValidity(t *testing.T) {
	for _, ttl := range []time.Duration{time.Second, time.Hour} {
		withFixture(t, 3, &redlock.Options{Fencing: true}, func(t *testing.T, c *fixture) {
			first := c.held(time.Minute)
			ticket := detach(t, first)
			c.each(func(n *redlocktest.Node) { n.Slow(10 * time.Millisecond) })
			worker := redlocktest.NewClient(t, c.nodes, &redlock.Options{Fencing: true, Owner: "worker"})

			second, err := worker.Resume(ctx, ticket, ttl)
			require.NoError(t, err)
			assert.Equal(t, lockName, second.Name())
			assert.NotEqual(t, first.Token(), second.Token())
			assert.Greater(t, second.Fence(), first.Fence())
			assert.Equal(t, ttl-10*time.Millisecond-driftOf(ttl), second.Remaining())

			_, err = c.client.TryAcquire(ctx, lockName, time.Second)
			assert.Equal(t, "worker", requireQuorumError(t, redlock.ErrHeld, err).Holder())
			require.NoError(t, second.Release(ctx))
			assert.Greater(t, c.held(time.Second).Fence(), second.Fence())
		})
	}
}

func TestAnExpiredOrUsedTicketIsLost(t *testing.T) {
	for name, spend := range map[string]func(c *fixture, ticket string) error{
		"expired":  func(*fixture, string) error { time.Sleep(time.Minute); return nil },
		"released": func(c *fixture, ticket string) error { return c.client.ReleaseTicket(ctx, ticket) },
		"resumed": func(c *fixture, ticket string) error {
			_, err := c.client.Resume(ctx, ticket, time.Hour)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
				ticket := detach(t, c.held(time.Minute))
				require.NoError(t, spend(c, ticket))
				synctest.Wait()
				before, swaps := keys(c.nodes), c.sent(node.OpSwap)
				c.nodes[0].Answer(errors.New("broken")) // the failure and two denials arrive first
				c.nodes[3].Slow(time.Millisecond)
				c.nodes[4].Slow(time.Millisecond)

				_, err := c.client.Resume(ctx, ticket, time.Minute)
				assert.Equal(t, "resume", requireQuorumError(t, redlock.ErrLost, err).Op)
				requireClass(t, redlock.ErrLost, c.client.ReleaseTicket(ctx, ticket))
				assert.Equal(t, before, keys(c.nodes))
				assert.Equal(t, swaps, c.sent(node.OpSwap))
			})
		})
	}
}

func TestOfTwoSimultaneousResumesExactlyOneWins(t *testing.T) {
	for firstOn := range 1 << 5 { // bit mask of the nodes that the first client reaches first
		withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
			ticket := detach(t, c.held(time.Minute))
			resume := func(fast int) <-chan acquired {
				client := c.interceptedClient(nil, func(i int, conn node.Node, r *node.Request) {
					delay := 2 * time.Millisecond
					if r.MustExist && fast>>i&1 == 1 {
						delay = time.Millisecond
					}
					sendLate(conn, r, delay)
				})
				return inBackground(func() (*redlock.Lock, error) { return client.Resume(ctx, ticket, time.Minute) })
			}
			first, second := resume(firstOn), resume(^firstOn)
			winner, loser := <-first, <-second
			if winner.err != nil {
				winner, loser = loser, winner
			}
			require.NoError(t, winner.err)
			requireClass(t, redlock.ErrLost, loser.err)
			require.Greater(t, c.sent(node.OpSwap), 5, "both passed the check")
			require.NoError(t, winner.lock.Release(ctx))
			c.clean(10 * time.Millisecond)
		})
	}
}

// duringExchange returns a client that calls the given function just before it sends its first
// request to exchange a ticket.
func (c *fixture) duringExchange(opts *redlock.Options, before func()) *redlock.Client {
	var done atomic.Bool
	return c.interceptedClient(opts, func(_ int, conn node.Node, r *node.Request) {
		if r.MustExist && !done.Swap(true) {
			before()
		}
		conn.Send(r)
	})
}

func TestResumeNeverCreatesAKey(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		ticket := detach(t, c.held(time.Minute))
		client := c.duringExchange(nil, func() { c.each((*redlocktest.Node).Forget) })
		_, err := client.Resume(ctx, ticket, time.Minute)
		requireClass(t, redlock.ErrLost, err)
		for _, record := range c.nodes[0].Commands()[2:] {
			assert.Equal(t, node.VoteAbsent, record.Answer.Vote, record.Op)
		}
	})
}

func TestAKeyCreatedByANodeThatIgnoresMustExistIsNoVote(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		ticket := detach(t, c.held(time.Minute))
		client := c.interceptedClient(nil, func(i int, conn node.Node, r *node.Request) {
			if r.MustExist && r.Begin() {
				c.nodes[i].Forget()
				plain := *r.Command
				plain.MustExist = false
				conn.Send(node.NewRequest(&plain, r.Timeout, func(a node.Answer) { r.Answer(a) }))
				return
			}
			conn.Send(r)
		})
		_, err := client.Resume(ctx, ticket, time.Minute)
		requireClass(t, redlock.ErrLost, err)
		c.clean(0)
	})
}

func TestATicketSurvivesAnOutageThatBeganBeforeResume(t *testing.T) {
	for name, outage := range map[string]struct{ begin, end func(*redlocktest.Node) }{
		"down": {(*redlocktest.Node).Down, (*redlocktest.Node).Up},
		"hung": {(*redlocktest.Node).Hang, (*redlocktest.Node).Resume},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock := c.held(time.Minute)
				ticket := detach(t, lock)
				outage.begin(c.nodes[0])
				outage.begin(c.nodes[1])
				_, err := c.client.Resume(ctx, ticket, time.Minute)
				requireClass(t, redlock.ErrNoQuorum, err)

				outage.end(c.nodes[0])
				synctest.Wait()
				require.Equal(t, 3, c.holding(lock))
				_, err = c.client.Resume(ctx, ticket, time.Minute)
				assert.NoError(t, err)
			})
		})
	}
}

func TestAnOutageDuringTheExchangeLeavesNoNewToken(t *testing.T) {
	t.Run("the nodes never got it", func(t *testing.T) {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			ticket := detach(t, c.held(time.Minute))
			client := c.duringExchange(nil, func() { c.nodes[1].Down(); c.nodes[2].Down() })
			_, err := client.Resume(ctx, ticket, time.Minute)
			requireClass(t, redlock.ErrNoQuorum, err)

			c.each((*redlocktest.Node).Up)
			_, err = client.Resume(ctx, ticket, time.Minute)
			assert.NoError(t, err)
		})
	})
	t.Run("the nodes execute it late", func(t *testing.T) {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			ticket := detach(t, c.held(time.Minute))
			client := c.duringExchange(nil, func() { c.nodes[1].Hang(); c.nodes[2].Hang() })
			_, err := client.Resume(ctx, ticket, time.Minute)
			requireClass(t, redlock.ErrNoQuorum, err)

			c.each((*redlocktest.Node).Resume)
			c.clean(time.Second)
			_, err = client.Resume(ctx, ticket, time.Minute)
			requireClass(t, redlock.ErrLost, err)
		})
	})
	t.Run("the votes come too late", func(t *testing.T) {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			ticket := detach(t, c.held(time.Minute))
			c.each(func(n *redlocktest.Node) { n.Slow(40 * time.Millisecond) })
			_, err := c.client.Resume(ctx, ticket, 45*time.Millisecond)
			require.ErrorIs(t, err, redlock.ErrLost)
			assert.True(t, quorumError(t, err).Late)
			c.clean(nodeTimeout)
		})
	})
}

func TestCancellationNeverUsesUpATicket(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		ticket := detach(t, c.held(time.Minute))
		c.each(func(n *redlocktest.Node) { n.Slow(10 * time.Millisecond) })

		duringCheck, cancel := context.WithTimeout(ctx, 5*time.Millisecond)
		defer cancel()
		_, err := c.client.Resume(duringCheck, ticket, time.Minute)
		require.ErrorIs(t, err, context.DeadlineExceeded)

		duringExchange, cancel := context.WithTimeout(ctx, 15*time.Millisecond)
		defer cancel()
		_, err = c.client.Resume(duringExchange, ticket, time.Minute)
		assert.NoError(t, err)
	})
}

func TestTheOldTokenIsDeletedFromANodeThatMissedTheTransfer(t *testing.T) {
	for name, use := range map[string]func(client *redlock.Client, ticket string) error{
		"ReleaseTicket": func(client *redlock.Client, ticket string) error { return client.ReleaseTicket(ctx, ticket) },
		"Resume": func(client *redlock.Client, ticket string) error {
			lock, err := client.Resume(ctx, ticket, time.Second)
			return errors.Join(err, lock.Release(ctx))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				ticket := detach(t, c.held(time.Hour))
				c.nodes[2].Down()
				require.NoError(t, use(c.contender("worker"), ticket))
				time.Sleep(time.Minute)
				require.Equal(t, 1, keys(c.nodes))
				c.nodes[2].Up()
				c.clean(time.Minute)
			})
		})
	}
}

func TestResumeObeysTheRestartGuard(t *testing.T) {
	// A repair gives a restarted node the key long before that node may vote.
	restartWithKey := func(nodes ...*redlocktest.Node) {
		for _, n := range nodes {
			value, left, _ := n.Get(lockName)
			n.Restart()
			n.Set(lockName, value, left)
		}
	}
	t.Run("in the check", func(t *testing.T) {
		withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
			lock := c.held(guard)
			ticket := detach(t, lock)
			restartWithKey(c.nodes[:2]...)
			time.Sleep(guard / 2)
			_, err := c.client.Resume(ctx, ticket, guard)
			requireClass(t, redlock.ErrNoQuorum, err)
			require.ErrorIs(t, err, redlock.ErrRestarted)
			assert.Equal(t, 3, c.holding(lock))
		})
	})
	t.Run("in the exchange", func(t *testing.T) {
		withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
			ticket := detach(t, c.held(guard))
			_, err := c.duringExchange(guarded(), func() { restartWithKey(c.nodes[:2]...) }).Resume(ctx, ticket, guard)
			require.ErrorIs(t, err, redlock.ErrLost)
			require.ErrorIs(t, err, redlock.ErrRestarted)
			c.clean(0)
		})
	})
}

func TestAShutdownDuringTheLossGuardsDelayUsesUpATicket(t *testing.T) {
	withBareQuorum(t, func(t *testing.T, c *fixture) {
		ticket := detach(t, mustAcquire(t, c.contender("holder"), guard))
		resumed := inBackground(func() (*redlock.Lock, error) { return c.client.Resume(ctx, ticket, guard) })
		require.NoError(t, c.client.Shutdown(ctx))
		err := (<-resumed).err
		require.ErrorIs(t, err, redlock.ErrClosed)
		require.ErrorIs(t, err, redlock.ErrLost)
		c.clean(0)
	})
}
