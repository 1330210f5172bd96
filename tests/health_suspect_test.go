package tests

import (
	"context"
	"fmt"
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

func TestSuspectGetsOneProbeAtATimeAndDelaysNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(5)
		said := make(chan string, 10)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: &redlock.Trace{
			NodeChanged: func(h redlock.NodeHealth) { said <- h.Node + " " + h.State.String() },
		}})
		require.NoError(t, client.Connect(ctx))
		nodes[0].Hang()
		lock, err := client.TryAcquire(ctx, "first", time.Minute)
		require.NoError(t, err)
		time.Sleep(60 * ms)
		require.Equal(t, "node-1 suspect", <-said)

		start, before := time.Now(), len(nodes[0].Commands())
		for i := range 100 {
			l, err := client.TryAcquire(ctx, fmt.Sprint("job-", i), time.Minute)
			require.NoError(t, err)
			require.NoError(t, l.Extend(ctx, time.Minute))
			require.NoError(t, l.Release(ctx))
		}
		_, err = client.TryAcquire(ctx, "first", time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
		require.Zero(t, time.Since(start), "nothing waited for the suspect")
		require.LessOrEqual(t, len(nodes[0].Commands())-before, 1)

		time.Sleep(10 * time.Second)
		probes := len(nodes[0].Commands()) - before
		require.LessOrEqual(t, probes, 20, "one a second, and some to begin with")

		nodes[0].Resume()
		time.Sleep(1500 * ms)
		require.Equal(t, "node-1 up", <-said)
		require.Empty(t, said)
		require.NoError(t, lock.Release(ctx))
		require.Zero(t, nodes[0].Len())
	})
}

func TestSuspectsAreAskedWhenTheOthersCannotMakeAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, nil)
		require.NoError(t, client.Connect(ctx))
		nodes[0].DropReplies(1)
		lock, err := client.TryAcquire(ctx, "job", time.Minute)
		require.NoError(t, err)
		time.Sleep(60 * ms) // nodes[0] becomes a suspect
		require.NoError(t, lock.Release(ctx))
		nodes[1].Down()
		_, err = client.TryAcquire(ctx, "other", time.Minute)
		if err != nil { // this attempt may fail, but it shows the client that nodes[1] is down
			require.ErrorIs(t, err, redlock.ErrNoQuorum)
			lock, err = client.TryAcquire(ctx, "other", time.Minute)
			require.NoError(t, err)
			require.NoError(t, lock.Release(ctx))
		}
	})
}

// A late reply to an old request clears a suspect while its probe is in flight. The node must still
// be probed when it becomes a suspect again.
func TestSuspectThatWasClearedByALateAnswerIsProbedTheNextTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(2)
		slow := manual{make(chan *node.Request, 100)}
		client, err := redlock.NewFrom([]node.Node{nodes[0], nodes[1], slow}, nil)
		require.NoError(t, err)
		defer client.Close()
		yes := node.Answer{Vote: node.VoteYes}
		acquire := func(name string) {
			_, err := client.TryAcquire(ctx, name, time.Hour)
			require.NoError(t, err)
		}

		acquire("a")
		first := <-slow.requests
		time.Sleep(60 * ms) // the slow node becomes a suspect
		acquire("b")
		probe := <-slow.requests
		first.Answer(yes) // clears the suspect
		probe.Answer(yes)

		acquire("c")
		<-slow.requests
		time.Sleep(60 * ms) // the node becomes a suspect again
		acquire("d")
		require.Len(t, slow.requests, 1, "it is probed")
	})
}

// nodes[3] and nodes[4] are suspects, and nodes[0] is down. One contended attempt has waited for
// the suspects in vain, so the next attempt skips them at first. They have recovered by then, and
// complete a quorum once the contender's key is gone.
func TestNoQuorumIsNotReportedBeforeTheSuspectsWereAsked(t *testing.T) {
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		const many = 1_000_000
		c.nodes[3].DropReplies(many)
		c.nodes[4].DropReplies(many)
		probe(t, c)
		c.nodes[0].Down()
		contend := func() {
			occupy("contender", time.Hour, c.nodes[1])
			time.AfterFunc(1, func() { c.nodes[1].Delete(lockName) })
		}
		contend()
		_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
		requireClass(t, redlock.ErrNoQuorum, err)
		c.nodes[3].DropReplies(0)
		c.nodes[4].DropReplies(0)
		contend()
		require.NoError(t, c.held(time.Minute).Release(t.Context()))
	})
}

// nodes[2] is a suspect that has recovered, and contended attempts have stopped waiting for it.
// Then the contender's key disappears from nodes[0] and that node hangs, so the only quorum is
// nodes[1] and the suspect.
func TestSuspectsAreAskedWhenANodeFallsSilentAfterAContenderHasGone(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		contend := func(after func()) {
			occupy("contender", time.Hour, c.nodes[0])
			time.AfterFunc(1, func() {
				c.nodes[0].Delete(lockName)
				after()
			})
		}
		c.nodes[2].DropReplies(1_000_000)
		probe(t, c)
		contend(func() {})
		require.NoError(t, c.held(time.Minute).Release(t.Context()))
		c.nodes[2].DropReplies(0)
		contend(c.nodes[0].Hang)
		c.held(time.Minute)
	})
}

func TestSuspectsAreAskedAtOnceWhenNoOtherQuorumIsLeft(t *testing.T) {
	for _, suspects := range []int{2, 3} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			for _, n := range c.nodes[:suspects] {
				n.DropReplies(1000)
			}
			_, err := c.client.TryAcquire(t.Context(), "another", time.Minute)
			requireClass(t, redlock.ErrNoQuorum, err)
			time.Sleep(3 * time.Second) // the probes back off
			c.each(func(n *redlocktest.Node) { n.DropReplies(0) })
			c.nodes[2].Slow(time.Millisecond)
			assert.Zero(t, durationOf(func() { c.held(time.Minute) }), "%d suspects", suspects)
		})
	}
}

// nodes[0] has the key of a crashed contender. nodes[2] has recovered from a hang, but its next
// probe is not due yet. The only quorum is nodes[1] and nodes[2].
func TestSuspectWhoseVoteMattersIsAskedBeforeItsProbeIsDue(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		hung(t, c)
		occupy("crashed", time.Hour, c.nodes[0])
		c.nodes[2].Resume()
		var lock *redlock.Lock
		took := durationOf(func() { lock = c.held(time.Minute) })
		assert.Less(t, took, nodeTimeout)
		require.NoError(t, lock.Release(t.Context()))
	})
}

// hung makes nodes[2] hang, and runs until the client treats it as a suspect and probes it rarely.
func hung(t *testing.T, c *fixture) {
	t.Helper()
	c.nodes[2].Hang()
	probe(t, c)
}

// nodes[0] has just gone down and nodes[2] has just recovered. The client has noticed neither.
func TestSuspectIsAskedWhenAnotherNodeTurnsOutToBeDown(t *testing.T) {
	for _, far := range []time.Duration{0, 26 * time.Millisecond} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			hung(t, c)
			c.nodes[0].Down()
			c.nodes[2].Resume()
			c.nodes[1].Slow(far)
			lock := c.held(time.Minute)
			require.NoError(t, lock.Release(t.Context()))
		})
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			hung(t, c)
			time.Sleep(2 * time.Second) // a probe is now due, so the SET serves as the probe
			c.nodes[0].Down()
			c.nodes[2].Resume()
			c.nodes[2].Slow(far + 10*time.Millisecond)
			lock := c.held(time.Minute)
			require.NoError(t, lock.Release(t.Context()))
		})
	}
}

// nodes[0] has just begun to hang and the suspect nodes[2] has recovered. The call must ask the
// suspect without waiting for nodes[0] to time out.
func TestSuspectIsAskedWhenAnotherNodeIsSilent(t *testing.T) {
	for _, far := range []time.Duration{0, 26 * time.Millisecond} {
		for name, call := range map[string]func(c *fixture, lock *redlock.Lock) error{
			"acquire": func(c *fixture, _ *redlock.Lock) error {
				_, err := c.client.TryAcquire(c.t.Context(), "another", time.Minute)
				return err
			},
			"extend": func(c *fixture, lock *redlock.Lock) error { return lock.Extend(c.t.Context(), time.Hour) },
		} {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock := c.held(time.Hour)
				makeRecoveredSuspect(t, c)
				c.nodes[0].Hang()
				c.nodes[1].Slow(far)
				c.nodes[2].Slow(far)
				took := durationOf(func() { require.NoError(t, call(c, lock), name) })
				assert.Less(t, took, nodeTimeout, name)
			})
		}
	}
}

func TestExtensionAsksTheSuspectWhoseVoteMatters(t *testing.T) {
	withUntrackedFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Hour)
		hung(t, c)
		c.nodes[0].Forget()
		c.nodes[2].Slow(10 * time.Millisecond) // the suspect replies last
		c.nodes[2].Resume()
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		require.NoError(t, lock.Release(t.Context()))
	})
}

// All nodes have the key. nodes[2] then becomes a suspect and nodes[0] goes down, so the release
// needs the confirmation of the suspect.
func TestReleaseAsksTheSuspectWhoseConfirmationMatters(t *testing.T) {
	for _, pause := range []time.Duration{0, 2 * time.Second} { // before and after a probe is due
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			lock := c.held(time.Hour)
			makeRecoveredSuspect(t, c)
			time.Sleep(pause)
			c.nodes[0].Down()
			c.nodes[1].Slow(2 * time.Millisecond)
			c.nodes[2].Slow(10 * time.Millisecond)
			took := durationOf(func() { require.NoError(t, lock.Release(t.Context())) })
			assert.Equal(t, 10*time.Millisecond, took)
			_, _, left := c.nodes[2].Get(lock.Name())
			assert.False(t, left)
		})
	}
}

// While another client holds the lock, a suspect's vote cannot change the result, so no attempt
// should wait for it.
func TestWaitersBesideAHungNodeDoNotWaitForItsProbes(t *testing.T) {
	for _, count := range []int{3, 5} {
		withFixture(t, count, nil, func(t *testing.T, c *fixture) {
			hung(t, c)
			other := c.contender("holder")
			held, err := other.TryAcquire(t.Context(), lockName, time.Hour)
			require.NoError(t, err)
			time.Sleep(2 * nodeTimeout)
			slow, before := 0, len(c.nodes[2].Commands())
			for range 200 {
				if durationOf(func() {
					_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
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

// Each first attempt meets a contender, and is then one vote short, which only the hung node could give. While
// an attempt waits for that vote, its own key blocks the contender.
func TestContendedAttemptsRarelyWaitForAHungNode(t *testing.T) {
	const calls, roundTrip = 200, 100 * time.Microsecond
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		hung(t, c)
		c.nodes[1].Slow(roundTrip)

		slow := 0
		for range calls {
			occupy("contender", 0, c.nodes[0])
			time.AfterFunc(instant, func() { c.nodes[0].Delete(lockName) })
			if durationOf(func() { require.NoError(t, c.held(time.Minute).Release(t.Context())) }) > 10*roundTrip {
				slow++
			}
		}
		assert.Less(t, slow, calls/20)
	})
}

func TestARecoveredSuspectConfirmsAHolder(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		makeRecoveredSuspect(t, c)
		occupy("holder", time.Minute, c.nodes[1:]...)
		c.nodes[0].Set(lockName, "leftover", time.Minute)
		_, err := c.client.Acquire(t.Context(), lockName, time.Minute, redlock.SkipHeld(), func(o *redlock.Options) { o.Attempts = 1 })
		requireHeldBy(t, "holder", err)
	})
}

func TestAContendedAttemptTurnsToARecoveredSuspectWhenAnotherNodeHangs(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.client = farClient(t, c.nodes, 0) // these nodes do not time out their own requests
		makeRecoveredSuspect(t, c)
		occupy("contender", 10*time.Millisecond, c.nodes[0])
		c.nodes[1].Hang()
		c.coversValidity(c.held(time.Minute))
	})
}

// A contender and a restarted node defeat the first attempts, whatever the suspect would vote. The
// client must retry and ask the suspect instead of returning ErrNoQuorum.
func TestAContenderDoesNotMakeARecoveredSuspectLookLikeAnOutage(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		var contended atomic.Int32
		c.client = c.interceptedClient(&redlock.Options{RestartGuard: guard, Polling: true}, func(i int, conn node.Node, r *node.Request) {
			if i == 0 && r.Op == node.OpAcquire && contended.Add(-1) >= 0 {
				occupy("contender", 0, c.nodes[0])
				defer c.nodes[0].Delete(lockName)
			}
			conn.Send(r)
		})
		makeRecoveredSuspect(t, c)
		c.nodes[1].Restart()
		contended.Store(3)
		c.held(guard)
	})
}

// A rollback ends early if a quorum names the holder. A suspect's reply must not count toward that
// quorum, because the result of the attempt omits that reply.
func TestASuspectThatAnswersARollbackDoesNotHideTheHolder(t *testing.T) {
	// After one of these pauses, the suspect's next probe is due between the SET and its rollback.
	for pause := time.Duration(0); pause < time.Second; pause += 10 * ms {
		trace := &redlock.Trace{Attempt: func(_ context.Context, i redlock.AttemptInfo) {
			assert.ErrorIs(t, i.Err, redlock.ErrHeld, "after %v", pause)
		}}
		withFixture(t, 5, &redlock.Options{Trace: trace}, func(t *testing.T, c *fixture) {
			occupy("holder", time.Hour, c.nodes...)
			occupy("leftover", time.Hour, c.nodes[0])
			c.nodes[2].DropReplies(1_000_000)
			for range 30 { // lets the interval of the probes grow to a second
				_, err := c.client.Leader(t.Context(), lockName)
				require.NoError(t, err)
				time.Sleep(2 * nodeTimeout)
			}
			c.nodes[2].DropReplies(0)

			for _, n := range c.nodes {
				n.Slow(10 * ms)
			}
			c.nodes[4].Slow(15 * ms)
			time.Sleep(pause)
			_, err := c.client.Acquire(t.Context(), lockName, time.Minute, redlock.WaitAtMost(2*nodeTimeout))
			requireHeldBy(t, "holder", err)
		})
	}
}
