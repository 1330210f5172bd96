package tests

import (
	"context"
	"errors"
	"fmt"
	"sync"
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

// A node that was down still has the keys of several released locks. Its first reply must trigger
// the deletion of all these keys, regardless of the backoff of each cleanup task.
func TestAllKeysAreDeletedWhenTheirNodeAnswersAgain(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		var locks []*redlock.Lock
		for i := range 5 {
			lock, err := c.client.TryAcquire(t.Context(), fmt.Sprint("job ", i), 10*time.Hour)
			require.NoError(t, err)
			locks = append(locks, lock)
		}
		c.nodes[2].Down()
		for _, lock := range locks {
			require.NoError(t, lock.Release(t.Context()))
			time.Sleep(7 * time.Second) // staggers the retries of the cleanup tasks
		}
		time.Sleep(30 * time.Minute)
		require.Equal(t, len(locks), c.nodes[2].Len())
		c.nodes[2].Up()
		for c.nodes[2].Len() == len(locks) {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(10 * time.Millisecond)
		assert.Zero(t, c.nodes[2].Len())
	})
}

// If the deletes are never answered, cleanup must report the key as dropped instead of gone, even
// after the TTL has passed.
func TestCleanupReportsAKeyAsGoneOnlyIfTheNodeConfirmsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log orphanLog
		client, nodes := log.withOneNodeLeft(t)
		nodes[2].DropReplies(2) // the replies to the SET and to its rollback
		_, err := client.TryAcquire(ctx, "lost", 10*time.Second)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		nodes[2].Answer(errors.New("LOADING")) // an error reply shows that the node is running
		time.Sleep(5 * time.Second)
		nodes[2].Hang()
		time.Sleep(12 * time.Second)
		require.Zero(t, log.count(redlock.OrphanGone), "it hangs, and has said nothing")
		time.Sleep(time.Minute)
		require.Zero(t, log.count(redlock.OrphanGone))
		require.Equal(t, 1, log.count(redlock.OrphanDropped), "in the end it is given up")
	})
}

// A reconnecting node simulates a lost connection. While n.away is true, requests time out unsent.
type reconnecting struct {
	node.Node
	mu   sync.Mutex
	away bool
	sent []time.Time // arrival times of the requests during the outage
}

func (n *reconnecting) Send(r *node.Request) {
	n.mu.Lock()
	away := n.away
	if away {
		n.sent = append(n.sent, time.Now())
	}
	n.mu.Unlock()
	if !away {
		n.Node.Send(r)
		return
	}
	time.AfterFunc(r.Timeout, func() { r.Withdraw(node.ErrTimeout) })
}

func (n *reconnecting) set(away bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.away = away
}

// A cleanup retry becomes due while another call's request is probing the suspect node. That
// request is then withdrawn, and cleanup must still continue.
func TestAWithdrawnProbeDoesNotEndCleanup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const oneWay = 20 * time.Millisecond
		nodes := redlocktest.Nodes(3)
		third := &reconnecting{Node: nodes[2].Conn()}
		client, err := redlock.NewFrom([]node.Node{far{nodes[0].Conn(), oneWay}, far{nodes[1].Conn(), oneWay}, third}, nil)
		require.NoError(t, err)
		defer client.Close()

		occupy("other", time.Minute, nodes[0], nodes[1])
		nodes[2].DropReplies(1)
		_, err = client.TryAcquire(ctx, lockName, time.Hour)
		require.ErrorIs(t, err, redlock.ErrHeld)
		third.set(true)
		require.Equal(t, 1, nodes[2].Len(), "an orphan")
		// Cleanup retries with exponential backoff. Its pauses must stay below 10 s, because the check
		// of a failed node would also restart the cleanup.
		time.Sleep(5 * time.Second)

		third.mu.Lock()
		last := len(third.sent) - 1
		pause := third.sent[last].Sub(third.sent[last-1]) - nodeTimeout
		next := third.sent[last].Add(nodeTimeout + 2*pause)
		third.mu.Unlock()
		time.Sleep(time.Until(next) - 5*time.Millisecond)
		brief, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
		defer cancel()
		_, err = client.TryAcquire(brief, "another", time.Hour)
		require.ErrorIs(t, err, context.DeadlineExceeded)

		third.set(false)
		time.Sleep(30 * time.Minute)
		assert.Zero(t, nodes[2].Len(), "the orphan is still there")
	})
}

// Cleanup gives up after two TTLs. That time must count from the latest Release.
func TestARepeatedReleaseRestartsTheCleanupDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ttl = 10 * time.Second
		var log orphanLog
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: log.trace()})
		lock := mustAcquire(t, client, ttl)
		for _, n := range nodes {
			n.Hang()
		}
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		time.Sleep(ttl * 3 / 2)
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		time.Sleep(ttl * 3 / 2)
		require.Zero(t, log.count(redlock.OrphanDropped), "a search takes up to two TTLs")
		time.Sleep(ttl)
		require.Equal(t, 3, log.count(redlock.OrphanDropped))
	})
}

func TestCleanupLastsAsLongAsTheExtendedKey(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Second)
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		c.each((*redlocktest.Node).Down)
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		time.Sleep(10 * time.Second)
		c.each((*redlocktest.Node).Up)
		c.clean(10 * time.Second)
	})
}

func TestALaggingNodeIsSparedTheDeleteOfAKeyThatItNeverGot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		var backlog atomic.Pointer[localDelay]
		backlog.Store(&localDelay{write: 100 * time.Millisecond})
		opts := &redlock.Options{NodeTimeout: 50 * time.Millisecond}
		client, err := redlock.NewFrom([]node.Node{nodes[0], nodes[1], selfTimedNode{nodes[2], &backlog}}, opts)
		require.NoError(t, err)
		defer client.Close()

		require.NoError(t, mustAcquire(t, client, time.Minute).Release(t.Context()))
		time.Sleep(time.Second)
		assert.Zero(t, keys(nodes))
		assert.Empty(t, nodes[2].Commands())
	})
}

// An extension whose replies were lost may have given the keys a new TTL. When the lock is lost,
// the client must delete these keys, because they would block other clients.
func TestKeysOfALostLockAreCleanedUp(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(2 * time.Second)
		c.each(func(n *redlocktest.Node) { n.DropReplies(1) })
		requireClass(t, redlock.ErrNoQuorum, lock.Extend(t.Context(), time.Hour))
		<-lock.Done()
		time.Sleep(150 * time.Millisecond) // still within the StopMargin of 200 ms
		require.Positive(t, lock.Remaining())
		require.Equal(t, 3, c.holding(lock), "its holder may still be stopping")
		time.Sleep(lock.Remaining() + time.Second)
		c.clean(0)
		next := c.held(time.Minute)
		require.NoError(t, next.Release(t.Context()))
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Hour)
		c.nodes[0].Forget()
		c.nodes[1].Forget()
		requireClass(t, redlock.ErrLost, lock.Extend(t.Context(), time.Hour))
		require.Equal(t, 1, c.holding(lock))
		time.Sleep(time.Hour - time.Minute)
		c.clean(time.Minute)
	})
}

// If no extension has failed, the keys expire together with the lock and need no cleanup.
func TestAnExpiredLockSendsNoDeletes(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(2 * time.Second)
		<-lock.Done()
		time.Sleep(time.Minute)
		assert.Zero(t, c.sent(node.OpRelease))
	})
}

// An extension that returned an error may still have given the keys a new TTL.
func TestKeysOfALockThatIsLostDuringItsExtensionAreCleanedUp(t *testing.T) {
	impatient := func(lock *redlock.Lock) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Millisecond)
		defer cancel()
		return lock.Extend(ctx, time.Hour)
	}
	for name, extend := range map[string]func(lock *redlock.Lock) error{
		"the caller gave up": impatient,
		"the lock was lost meanwhile": func(lock *redlock.Lock) error {
			time.Sleep(lock.Remaining() - time.Second - 5*time.Millisecond) // StopMargin is a second
			return lock.Extend(ctx, time.Hour)
		},
		"a shorter one came through": func(lock *redlock.Lock) error {
			err := impatient(lock)
			require.NoError(t, lock.Extend(ctx, 10*time.Second))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock := c.held(10 * time.Second)
				c.each(func(n *redlocktest.Node) { n.Slow(20 * time.Millisecond) })
				require.Error(t, extend(lock))
				time.Sleep(11 * time.Second)
				require.ErrorIs(t, lock.Err(), redlock.ErrLost)
				require.Zero(t, lock.Remaining())
				_, err := c.contender("next").TryAcquire(ctx, lockName, 10*time.Second)
				assert.NoError(t, err, "nobody holds it")
			})
		})
	}
}

// Nodes that still had the key may have extended it before the other nodes reported the loss.
func TestAnExtensionThatFindsTheLossLeavesNoKeyForItsNewTTL(t *testing.T) {
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		lock := c.held(10 * time.Second)
		for _, n := range c.nodes[:3] {
			n.Delete(lockName)
		}
		requireClass(t, redlock.ErrLost, lock.Extend(t.Context(), time.Hour))
		assert.Equal(t, 2, c.holding(lock), "its holder may still be stopping")
		time.Sleep(10 * time.Second)
		c.clean(0)
	})
}
