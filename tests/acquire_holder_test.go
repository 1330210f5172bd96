package tests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// One node has a foreign key and another node is down, so the key's owner could have a quorum. The
// key disappears within NodeTimeout, which shows that it belonged to a failed attempt.
func TestAShortLivedMinorityKeyIsNotReportedAsAHolder(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("failing", time.Hour, c.nodes[0])
		c.nodes[1].Down()
		time.AfterFunc(5*time.Millisecond, func() { c.nodes[0].Delete(lockName) })
		lock, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err, "nobody else would run")
		require.NoError(t, lock.Release(t.Context()))
	})
}

// A foreign key could have a quorum if the failed nodes had it too. The client checks a second
// time, and returns ErrHeld only if the key is still there.
func TestAPossibleHolderIsReportedOnlyIfItsKeyRemains(t *testing.T) {
	const foreign = "0123456789012345678901234567890123456789/somebody"
	for _, stays := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(5)
			client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: &redlock.Trace{
				Wait: func(context.Context, redlock.WaitInfo) {
					if !stays {
						nodes[0].Delete("job")
					}
				},
			}})
			nodes[0].Set("job", foreign, time.Minute)
			nodes[3].Down()
			nodes[4].Answer(errors.New("LOADING Redis is loading the dataset in memory"))
			nodes[1].Down()
			_, err := client.TryAcquire(ctx, "job", time.Minute)
			if stays {
				require.ErrorIs(t, err, redlock.ErrHeld)
				require.Equal(t, "somebody", quorumError(t, err).Holder())
			} else {
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
			}
		})
	}
}

// A distant node behaves like a remote Redis server: a request cannot be withdrawn after it is
// sent, and a refused SET NX does not return the existing value.
type distant struct {
	node.Node
	oneWay time.Duration
}

func (d distant) Send(r *node.Request) {
	if !r.Begin() {
		return
	}
	time.AfterFunc(d.oneWay, func() {
		d.Node.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
			if r.Op == node.OpAcquire {
				a.Value = ""
			}
			time.AfterFunc(d.oneWay, func() { r.Answer(a) })
		}))
	})
}

// One round trip of 30 ms fits within the NodeTimeout of 50 ms, but the SET and the rollback that
// identifies the holder together do not.
func TestAHeldLockIsReportedAsHeldOverASlowNetwork(t *testing.T) {
	for name, acquire := range map[string]func(c *redlock.Client) (*redlock.Lock, error){
		"TryAcquire": func(c *redlock.Client) (*redlock.Lock, error) { return c.TryAcquire(ctx, lockName, time.Minute) },
		"SkipHeld": func(c *redlock.Client) (*redlock.Lock, error) {
			return c.Acquire(ctx, lockName, time.Minute, redlock.SkipHeld())
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := redlocktest.Nodes(3)
				conns := make([]node.Node, len(nodes))
				for i, n := range nodes {
					conns[i] = distant{n.Conn(), 15 * time.Millisecond}
				}
				client, err := redlock.NewFrom(conns, nil)
				require.NoError(t, err)
				defer client.Close()
				free, err := client.TryAcquire(ctx, "free", time.Minute)
				require.NoError(t, err, "locks work at this distance")
				require.NoError(t, free.Release(ctx))

				job := mustAcquire(t, redlocktest.NewClient(t, nodes, nil), time.Minute)
				time.AfterFunc(30*time.Second, func() { _ = job.Release(ctx) }) // the job ends
				began := time.Now()
				_, err = acquire(client)
				assert.ErrorIs(t, err, redlock.ErrHeld)
				assert.Less(t, time.Since(began), time.Second)
			})
		})
	}
}

// A value that another library wrote must not be parsed as token/owner, even if it has a slash.
func TestAValueOfAnotherLibraryHasNoOwner(t *testing.T) {
	for _, value := range []string{"dGhpcyBp/cyBhIHRva2Vu+A==", "worker/1", strings.Repeat("A", 40) + "/who", strings.Repeat("a", 40)} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			c.each(func(n *redlocktest.Node) { n.Set(lockName, value, time.Minute) })
			_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
			q := requireQuorumError(t, redlock.ErrHeld, err)
			assert.Empty(t, q.Holder(), value)
			assert.ErrorContains(t, err, fmt.Sprintf("held by value %q", value))
		})
	}
}

func TestAKeyWithAnEmptyValueCountsAsHeld(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each(func(n *redlocktest.Node) { n.Set(lockName, "", time.Minute) })
		took := durationOf(func() {
			_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
			assert.ErrorContains(t, err, `held by value ""`)
		})
		assert.Less(t, took, nodeTimeout)
	})
}

func TestCallsWithoutSkipHeldReportAnUnconfirmedHolder(t *testing.T) {
	withLeftover(t, time.Minute, func(t *testing.T, c *fixture) {
		_, err := c.client.TryAcquire(t.Context(), lockName, time.Second)
		assert.ErrorContains(t, err, "possibly held by gone")
		assert.True(t, requireQuorumError(t, redlock.ErrHeld, err).Unconfirmed)

		for limit := 100 * time.Millisecond; limit < 1500*time.Millisecond; limit += 110 * time.Millisecond {
			_, err = c.client.Acquire(t.Context(), lockName, time.Second, redlock.WaitAtMost(limit))
			var q *redlock.QuorumError
			require.ErrorAs(t, err, &q)
			assert.True(t, q.Unconfirmed || !errors.Is(err, redlock.ErrHeld), "%v", err)
		}
	})
}

// Keys that the client's own cancelled attempt left must not block its next acquisition.
func TestAcquireSucceedsAfterACancelledAttemptLeftKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, nil)
		require.NoError(t, client.Connect(ctx))
		// The nodes set the keys but do not reply, which delays the rollback.
		for _, n := range nodes {
			n.DropReplies(1)
		}
		cancelled, cancel := context.WithTimeout(ctx, ms)
		defer cancel()
		_, err := client.TryAcquire(cancelled, "job", time.Minute)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, 3, keys(nodes))

		lock, err := client.Acquire(ctx, "job", time.Minute)
		require.NoError(t, err, "the keys are rolled back meanwhile")
		require.NoError(t, lock.Release(ctx))
		time.Sleep(time.Second)
		require.Zero(t, keys(nodes))
	})
}

// A second attempt can find the keys of the client's first attempt just before they are deleted. If
// the replies to its own rollback are then lost, it must still not report the client as the holder.
func TestAnOwnOrphanIsStillRecognizedJustAfterItsDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true}) // refusals then name the owner
		require.NoError(t, client.Connect(ctx))
		slow := func(d time.Duration) {
			for _, n := range nodes {
				n.Slow(d)
			}
		}
		slow(20 * ms)
		cancelled, cancel := context.WithTimeout(ctx, ms)
		defer cancel()
		_, err := client.TryAcquire(cancelled, "job", time.Minute)
		require.ErrorIs(t, err, context.DeadlineExceeded)

		slow(45 * ms)                             // the second attempt finds the first attempt's keys
		time.AfterFunc(10*ms, func() { slow(0) }) // those keys are deleted without delay
		time.AfterFunc(30*ms, func() {            // the replies to the second rollback are lost
			for _, n := range nodes {
				n.DropReplies(1)
			}
		})
		_, err = client.TryAcquire(ctx, "job", time.Minute)
		require.NotErrorIs(t, err, redlock.ErrHeld)
	})
}

// A failed attempt leaves its key on all nodes. After cleanup has deleted the key from one node,
// the client must still recognize the remaining keys as its own.
func TestAnOrphanIsKnownUntilItIsGoneFromAllNodes(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		for _, n := range c.nodes {
			n.DropReplies(1)
		}
		go func() {
			time.Sleep(time.Millisecond)
			for _, n := range c.nodes {
				n.Down()
			}
		}()
		_, err := c.client.TryAcquire(t.Context(), lockName, time.Hour)
		requireClass(t, redlock.ErrNoQuorum, err)
		c.nodes[0].Up()
		for c.nodes[0].Len() > 0 {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		c.nodes[1].Up()
		c.nodes[2].Up()
		require.Equal(t, 1, c.nodes[1].Len(), "the test needs the key there")
		require.NoError(t, c.held(time.Minute).Release(t.Context()))
		synctest.Wait()
	})
}

func TestAnOwnKeyWhoseReplyWasLostIsNotReportedAsHeld(t *testing.T) {
	for fault, lose := range lostReplies {
		for _, count := range []int{1, 3, 5} {
			t.Run(fmt.Sprint(fault, " ", count), func(t *testing.T) {
				var trace traceLog
				withFixture(t, count, &redlock.Options{Trace: trace.hooks()}, func(t *testing.T, c *fixture) {
					for _, n := range c.nodes[:c.client.Quorum()] {
						lose(n)
					}
					_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
					requireClass(t, redlock.ErrNoQuorum, err)
					c.clean(2 * nodeTimeout)

					for _, n := range c.nodes[:c.client.Quorum()] {
						lose(n)
					}
					var lock *redlock.Lock
					took := durationOf(func() { lock, err = c.client.Acquire(t.Context(), lockName, time.Minute) })
					require.NoError(t, err)
					assert.Less(t, took, 3*nodeTimeout)
					assert.NoError(t, lock.Err())
					assert.GreaterOrEqual(t, c.holding(lock), c.client.Quorum())
					for _, err := range trace.attempts {
						assert.NotErrorIs(t, err, redlock.ErrHeld, "nobody else was ever there")
					}
				})
			})
		}
	}
}

func TestAnOwnOrphanOnAQuorumIsNotReportedAsHeld(t *testing.T) {
	for _, count := range []int{1, 3, 5} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			withFixture(t, count, nil, func(t *testing.T, c *fixture) {
				c.each(func(n *redlocktest.Node) { n.DropReplies(1) })
				time.AfterFunc(nodeTimeout-1, func() { // delays the rollback
					c.each(func(n *redlocktest.Node) { n.DeliverLate(1, time.Second) })
				})
				_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
				requireClass(t, redlock.ErrNoQuorum, err)
				c.each(func(n *redlocktest.Node) { require.Equal(t, 1, n.Len(), "the orphan") })

				lock, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
				require.NotErrorIs(t, err, redlock.ErrHeld)
				if err != nil {
					lock, err = c.client.Acquire(t.Context(), lockName, time.Minute)
				}
				require.NoError(t, err)
				time.Sleep(2 * time.Second)
				assert.NoError(t, lock.Extend(t.Context(), time.Minute), "a late rollback deletes only its own token")
			})
		})
	}
}

func TestTheHolderIsNeverTheCallersOwnLeftover(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		var undeletable string
		client := c.interceptedClient(nil, func(i int, conn node.Node, r *node.Request) {
			if i == 0 && r.Op.Deletes() && r.Value == undeletable {
				r.Answer(node.Answer{Vote: node.VoteNotSent, Err: node.ErrBusy})
				return
			}
			conn.Send(r)
		})
		lock := mustAcquire(t, client, time.Minute)
		undeletable, _, _ = c.nodes[0].Get(lockName)
		require.NoError(t, lock.Release(t.Context()))
		occupy("holder", time.Minute, c.nodes[1:]...)
		c.nodes[2].Down()

		_, err := client.TryAcquire(t.Context(), lockName, time.Minute)
		failure := requireQuorumError(t, redlock.ErrHeld, err)
		rebuilt := &redlock.QuorumError{Class: failure.Class, Nodes: failure.Nodes} // the CLI rebuilds the error like this after -wait
		for _, e := range []*redlock.QuorumError{failure, rebuilt} {
			assert.Equal(t, "holder", e.Holder())
			assert.ErrorContains(t, e, "held by holder")
		}
	})
}
