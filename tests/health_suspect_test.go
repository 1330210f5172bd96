//go:build go1.25

package tests

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// An extension that was carried out and not answered gives keys a whole TTL more, which
// nobody holds when the lock is lost.
func TestKeysOfALostLockAreUndone(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(2 * time.Second)
		c.each(func(n *redlocktest.Node) { n.DropReplies(1) })
		requireClass(t, redlock.ErrNoQuorum, lock.Extend(t.Context(), time.Hour))
		<-lock.Done()
		time.Sleep(150 * time.Millisecond) // of a StopMargin of 200 ms
		require.Positive(t, lock.Remaining())
		require.Equal(t, 3, c.holding(lock), "its holder may still be stopping")
		time.Sleep(lock.Remaining() + time.Second)
		c.clean(0)
		next := c.held(time.Minute)
		require.NoError(t, next.Release(t.Context()))
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(time.Hour)
		c.nodes[0].Forget()
		c.nodes[1].Forget()
		requireClass(t, redlock.ErrLost, lock.Extend(t.Context(), time.Hour))
		require.Equal(t, 1, c.holding(lock))
		time.Sleep(time.Hour - time.Minute)
		c.clean(time.Minute)
	})
}

// What ran out without a failure ends by itself: nothing is sent for it.
func TestKeysOfALockThatRanOutStayToItsEnd(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(2 * time.Second)
		<-lock.Done()
		time.Sleep(time.Minute)
		assert.Zero(t, c.sent(node.OpRelease))
	})
}

// An extension that begins when the lock is released at the same moment must not take
// the place of the release, which waits for an earlier command on a node.
func TestExtensionNeverReplacesTheReleaseThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fieldCase{t: t, nodes: redlocktest.Nodes(3)}
		moment := &momentClock{Clock: clock.System()}
		c.client = redlocktest.NewClient(t, c.nodes, &redlock.Options{Clock: moment})
		lock := c.held(time.Hour)
		released := false
		for reading := 1; !released; reading++ { // at each reading of the clock by Extend, until there is none
			c.nodes[2].Slow(20 * time.Millisecond) // its answer to the SET is under way
			lock := caseLockOf(t, c.client, fmt.Sprint("job ", reading))
			done := false
			moment.at(reading, func() {
				done = true
				assert.NoError(t, lock.Release(context.Background()))
			})
			_ = lock.Extend(t.Context(), time.Hour)
			moment.at(0, nil)
			released = !done
			if released {
				require.Greater(t, reading, 3)
				require.NoError(t, lock.Release(t.Context()))
			}
			c.nodes[2].Slow(0)
			time.Sleep(200 * time.Millisecond)
			assert.Zero(t, c.holding(lock), "released at reading %d", reading)
		}
		require.NoError(t, lock.Release(t.Context()))
	})
}

func caseLockOf(t *testing.T, client *redlock.Client, name string) *redlock.Lock {
	t.Helper()
	lock, err := client.TryAcquire(t.Context(), name, time.Hour)
	require.NoError(t, err)
	return lock
}

// A momentClock does something at one of its next readings.
type momentClock struct {
	clock.Clock
	mu   sync.Mutex
	left int
	do   func()
}

func (c *momentClock) at(reading int, do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left, c.do = reading, do
}

func (c *momentClock) Now() time.Duration {
	c.mu.Lock()
	c.left--
	do := c.do
	now := c.left == 0 && do != nil
	c.mu.Unlock()
	if now {
		do()
	}
	return c.Clock.Now()
}

// A denial by one node of three and a suspect: what the third says decides.
func TestReleaseBesideASuspectHearsAllOtherNodes(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(time.Hour)
		c.nodes[0].Hang()
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		time.Sleep(2 * caseTimeout) // node-1 is suspect
		c.nodes[1].Forget()
		c.nodes[2].Slow(2 * time.Millisecond)
		took := caseTakes(func() { require.NoError(t, lock.Release(t.Context()), "nothing is left on two of three") })
		assert.Equal(t, 2*time.Millisecond, took, "the third was heard, the suspect not waited for")
	})
	inFieldCase(t, 5, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(time.Hour)
		c.nodes[0].Hang()
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		time.Sleep(2 * caseTimeout)
		c.nodes[1].Forget()
		c.nodes[2].Forget()
		c.nodes[3].Forget()
		c.nodes[4].Slow(2 * time.Millisecond)
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
}

// Node 1 has the key of a contender that crashed, node 3 hung and answers again, but its
// probe is not due: 2 and 3 are a quorum.
func TestSuspectWhoseVoteMattersIsAskedOutsideOfItsPause(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		hung(t, c)
		occupy("crashed", time.Hour, c.nodes[0])
		c.nodes[2].Resume()
		var lock *redlock.Lock
		took := caseTakes(func() { lock = c.held(time.Minute) })
		assert.Less(t, took, caseTimeout)
		require.NoError(t, lock.Release(t.Context()))
	})
}

// Node 1 died just now, as nobody knows yet, node 3 hung and answers again.
func TestSuspectIsAskedWhenAnotherNodeTurnsOutToBeDown(t *testing.T) {
	for _, far := range []time.Duration{0, 26 * time.Millisecond} {
		inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
			hung(t, c)
			c.nodes[0].Down()
			c.nodes[2].Resume()
			c.nodes[1].Slow(far)
			lock := c.held(time.Minute)
			require.NoError(t, lock.Release(t.Context()))
		})
		inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
			hung(t, c)
			time.Sleep(2 * time.Second) // its probe is due: the SET is that
			c.nodes[0].Down()
			c.nodes[2].Resume()
			c.nodes[2].Slow(far + 10*time.Millisecond)
			lock := c.held(time.Minute)
			require.NoError(t, lock.Release(t.Context()))
		})
	}
}

// Node 1 hangs since just now, as nobody knows yet, and node 3 answers again after a while: 2 and 3
// are a quorum, for a call that has no time to wait for node 1.
func TestSuspectIsAskedWhenAnotherNodeIsSilent(t *testing.T) {
	for _, far := range []time.Duration{0, 26 * time.Millisecond} {
		for name, call := range map[string]func(c *fieldCase, lock *redlock.Lock) error{
			"acquire": func(c *fieldCase, _ *redlock.Lock) error {
				_, err := c.client.TryAcquire(c.t.Context(), "another", time.Minute)
				return err
			},
			"extend": func(c *fieldCase, lock *redlock.Lock) error { return lock.Extend(c.t.Context(), time.Hour) },
		} {
			inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
				lock := c.held(time.Hour)
				mute(t, c)
				c.nodes[0].Hang()
				c.nodes[1].Slow(far)
				c.nodes[2].Slow(far)
				took := caseTakes(func() { require.NoError(t, call(c, lock), name) })
				assert.Less(t, took, caseTimeout, name)
			})
		}
	}
}

func TestExtensionAsksTheSuspectWhoseVoteMatters(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(time.Hour)
		hung(t, c)
		c.nodes[0].Forget()
		c.nodes[2].Slow(10 * time.Millisecond) // what it says comes after the others' answers
		c.nodes[2].Resume()
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		require.NoError(t, lock.Release(t.Context()))
	})
}

// The lock is on all nodes; then node 3 did not answer for a while, and node 1 died just now, as
// nobody knows yet: 2 and 3 can confirm the release.
func TestReleaseAsksTheSuspectWhoseConfirmationMatters(t *testing.T) {
	for _, pause := range []time.Duration{0, 2 * time.Second} { // its probe is not due, and due
		inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
			lock := c.held(time.Hour)
			mute(t, c)
			time.Sleep(pause)
			c.nodes[0].Down()
			c.nodes[1].Slow(2 * time.Millisecond)
			c.nodes[2].Slow(10 * time.Millisecond)
			took := caseTakes(func() { require.NoError(t, lock.Release(t.Context())) })
			assert.Equal(t, 10*time.Millisecond, took)
			_, _, left := c.nodes[2].Get(lock.Name())
			assert.False(t, left)
		})
	}
}

// Node 3 never got the lock, because it was a suspect: there is nothing on it to be confirmed.
func TestReleaseNeedsNoWordOfANodeThatNeverGotTheLock(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		mute(t, c)
		asked := len(c.nodes[2].Commands())
		lock := c.held(time.Hour)
		require.Len(t, c.nodes[2].Commands(), asked, "it was to be left out")
		c.nodes[0].Down()
		c.nodes[1].Slow(2 * time.Millisecond)
		took := caseTakes(func() { require.NoError(t, lock.Release(t.Context())) })
		assert.Equal(t, 2*time.Millisecond, took)
	})
}

// Node 3 was down when the lock was acquired, and is the first to say that it has nothing.
func TestReleaseWaitsForTheNodeThatHasTheLock(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		c.nodes[2].Down()
		lock := c.held(time.Hour)
		c.nodes[2].Up()
		c.nodes[0].Down()
		c.nodes[1].Slow(2 * time.Millisecond)
		took := caseTakes(func() { require.NoError(t, lock.Release(t.Context())) })
		assert.Equal(t, 2*time.Millisecond, took)
	})
}

// Node 1 has lost the key and node 2 deletes it: whether the lock was lost is for node 3 to say.
func TestReleaseAfterALossHearsAllNodes(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(time.Hour)
		c.nodes[0].Forget()
		c.nodes[2].Forget()
		c.nodes[2].Slow(2 * time.Millisecond)
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
}

// mute makes node 3 a suspect with a long pause, although it answers again.
func mute(t *testing.T, c *fieldCase) {
	t.Helper()
	const many = 1_000_000
	c.nodes[2].DropReplies(many)
	probe(t, c)
	c.nodes[2].DropReplies(0)
}

// hung makes node 3 a suspect with a long pause.
func hung(t *testing.T, c *fieldCase) {
	t.Helper()
	c.nodes[2].Hang()
	probe(t, c)
}

// probe gives the client the time and the opportunities to find out about its nodes.
func probe(t *testing.T, c *fieldCase) {
	t.Helper()
	for i := range 100 {
		lock, err := c.client.TryAcquire(t.Context(), fmt.Sprint("probe ", i), time.Second)
		require.NoError(t, err)
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(caseTimeout)
	}
}

// While another holds, a suspect's vote does not matter, and nobody waits for it.
func TestWaitersBesideAHungNodeDoNotWaitForItsProbes(t *testing.T) {
	for _, count := range []int{3, 5} {
		inFieldCase(t, count, nil, func(t *testing.T, c *fieldCase) {
			hung(t, c)
			other := c.contender("holder")
			held, err := other.TryAcquire(t.Context(), caseKey, time.Hour)
			require.NoError(t, err)
			time.Sleep(2 * caseTimeout)
			slow, before := 0, len(c.nodes[2].Commands())
			for range 200 {
				if caseTakes(func() {
					_, err := c.client.TryAcquire(t.Context(), caseKey, time.Minute)
					requireClass(t, redlock.ErrHeld, err)
				}) > 0 {
					slow++
				}
				time.Sleep(10 * time.Millisecond)
			}
			assert.Zero(t, slow, "attempts that waited")
			assert.LessOrEqual(t, len(c.nodes[2].Commands())-before, 10, "it is probed, not asked each time")
			require.NoError(t, held.Release(t.Context()))
		})
	}
}

// A late "absent" says what was, not what is: the key was given back since.
func TestLateAbsentOfAnOldExtensionIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		conns := make([]node.Node, len(nodes))
		for i, n := range nodes {
			conns[i] = n.Conn()
		}
		late := &lateAbsent{Node: conns[2]}
		conns[2] = late
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		lock := caseLock(t, client, time.Hour)
		time.Sleep(time.Millisecond)
		nodes[2].Forget()
		require.NoError(t, lock.Extend(t.Context(), time.Hour)) // its "absent" is on its way
		time.Sleep(2 * caseTimeout)
		require.NoError(t, lock.Extend(t.Context(), time.Hour)) // absent at once: it is healed
		time.Sleep(2 * caseTimeout)
		require.Equal(t, 1, nodes[2].Len())
		late.deliver()
		nodes[0].Forget()
		require.NoError(t, lock.Release(t.Context()), "two of three had it to the end")
	})
}

// A lateAbsent keeps the answer to the first extension.
type lateAbsent struct {
	node.Node
	first *node.Request
}

func (n *lateAbsent) Send(r *node.Request) {
	if r.Op != node.OpExtend || n.first != nil {
		n.Node.Send(r)
		return
	}
	n.first = r
	r.Begin()
}

func (n *lateAbsent) deliver() { n.first.Answer(node.Answer{Vote: node.VoteAbsent}) }

// More than 127 heals whose answers got lost: what one of them sets in the end is found.
func TestHundredsOfLostHealsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		third := &lostHeals{Node: nodes[2].Conn()}
		client, err := redlock.NewFrom([]node.Node{nodes[0].Conn(), nodes[1].Conn(), third}, nil)
		require.NoError(t, err)
		defer client.Close()
		const heals = 200 // as an int8: -56
		lock := caseLock(t, client, 24*time.Hour)
		time.Sleep(time.Second)
		value, _, _ := nodes[2].Get(caseKey)
		nodes[2].Forget()
		for third.lost < heals {
			require.NoError(t, lock.Extend(t.Context(), 24*time.Hour))
			time.Sleep(2 * time.Second) // the probe is due again
		}
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(time.Minute)
		nodes[2].Set(caseKey, value, time.Hour) // what a lost heal does
		time.Sleep(20 * time.Minute)
		require.Zero(t, nodes[2].Len())
	})
}

// A node of lostHeals never answers a heal.
type lostHeals struct {
	node.Node
	lost int
}

func (n *lostHeals) Send(r *node.Request) {
	if r.Op != node.OpHeal {
		n.Node.Send(r)
	} else if r.Begin() {
		n.lost++
		time.AfterFunc(r.Timeout, func() { r.Answer(node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout}) })
	}
}

// An extension that the handle does not count on may have given the keys a whole TTL more.
func TestKeysOfALockThatIsLostDuringItsExtensionAreUndone(t *testing.T) {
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
			inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
				lock := c.held(10 * time.Second)
				c.each(func(n *redlocktest.Node) { n.Slow(20 * time.Millisecond) })
				require.Error(t, extend(lock))
				time.Sleep(11 * time.Second)
				require.ErrorIs(t, lock.Err(), redlock.ErrLost)
				require.Zero(t, lock.Remaining())
				_, err := c.contender("next").TryAcquire(ctx, caseKey, 10*time.Second)
				assert.NoError(t, err, "nobody holds it")
			})
		})
	}
}

// Err names the last extension if that failed, not one from before an extension that succeeded.
func TestAnExtensionThatSucceedsClearsTheBlameOfTheOneBefore(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(time.Second)
		c.each((*redlocktest.Node).Hang)
		requireClass(t, redlock.ErrNoQuorum, lock.Extend(t.Context(), time.Second))
		c.each((*redlocktest.Node).Resume)
		require.NoError(t, lock.Extend(t.Context(), time.Second))
		before := c.sent(node.OpRelease)
		time.Sleep(time.Second)
		requireClass(t, redlock.ErrLost, lock.Err())
		assert.NotContains(t, lock.Err().Error(), "extend")
		time.Sleep(time.Second)
		assert.Equal(t, before, c.sent(node.OpRelease), "its keys have run out by themselves")
	})
}

// Nodes that still had the key may have extended it before the others said that the lock was lost.
func TestAnExtensionThatFindsTheLossLeavesNoKeyForItsNewTTL(t *testing.T) {
	inFieldCase(t, 5, nil, func(t *testing.T, c *fieldCase) {
		lock := c.held(10 * time.Second)
		for _, n := range c.nodes[:3] {
			n.Delete(caseKey)
		}
		requireClass(t, redlock.ErrLost, lock.Extend(t.Context(), time.Hour))
		assert.Equal(t, 2, c.holding(lock), "its holder may still be stopping")
		time.Sleep(10 * time.Second)
		c.clean(0)
	})
}
