package redlocktest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestDownRefusesAtOnceAndKeepsTheKeys(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		ask(n, node.OpAcquire, "k", "a").vote(t, node.VoteYes, 0)
		n.Down()
		refused := ask(n, node.OpRelease, "k", "a").vote(t, node.VoteNotSent, 0)
		assert.EqualError(t, refused.Err, "connection refused")
		assert.Error(t, n.Connect(t.Context()))
		n.Resume() // Resume does not end Down
		ask(n, node.OpRelease, "k", "a").vote(t, node.VoteNotSent, 0)

		n.Up()
		assert.NoError(t, n.Connect(t.Context()))
		assert.Equal(t, "a", get(t, n, "k"))
		ask(n, node.OpRelease, "k", "a").vote(t, node.VoteYes, 0)
		assert.Equal(t, 1, n.Count(node.OpRelease), "what was refused never arrived")
	})
}

func TestDownResetsConnectionsAndDropsBufferedCommands(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Slow(20 * time.Millisecond)
		applied := ask(n, node.OpAcquire, "applied", "a")
		n.Hang()
		lost := ask(n, node.OpAcquire, "lost", "a")
		time.Sleep(time.Millisecond)
		n.Down()
		assert.EqualError(t, applied.vote(t, node.VoteUnknown, time.Millisecond).Err, "connection reset by peer")
		assert.EqualError(t, lost.vote(t, node.VoteUnknown, time.Millisecond).Err, "connection reset by peer")
		n.Up()
		time.Sleep(time.Second)
		assert.Equal(t, "a", get(t, n, "applied"))
		assert.Equal(t, 1, n.Len())
	})
}

func TestResumeExecutesCommandsThatTimedOutDuringTheHang(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Hang()
		ask(n, node.OpAcquire, "k", "a").timesOut(t)
		ask(n, node.OpRelease, "k", "a").timesOut(t)
		ask(n, node.OpAcquire, "k", "orphan").timesOut(t)
		time.Sleep(time.Hour)
		require.Equal(t, 0, n.Len())
		assert.Zero(t, n.Commands()[0].Answer, "not carried out yet")

		n.Resume()
		value, left, ok := n.Get("k")
		assert.True(t, ok)
		assert.Equal(t, "orphan", value, "in the order of arrival")
		assert.Equal(t, ttl, left, "a TTL begins when the command is carried out")
		for _, c := range n.Commands() {
			assert.Equal(t, node.VoteYes, c.Answer.Vote, "%v", c.Op)
			assert.Equal(t, time.Now(), c.Done)
		}

		n.Forget()
		n.Hang()
		n.Resume()
		assert.Equal(t, 0, n.Len(), "carried out a second time")
	})
}

func TestBrokenConnectionFailsItsRequestsInOrder(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Hang()
		var told, want []int
		for i := range 50 {
			want = append(want, i)
			c := &node.Command{Op: node.OpRelease, Key: "k", Value: "a"}
			n.Send(node.NewRequest(c, timeout, func(node.Answer) { told = append(told, i) }))
		}
		n.Down()
		assert.Equal(t, want, told)
	})
}

func TestAShortHangIsASlowAnswer(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Hang()
		n.Hang() // a second Hang changes nothing
		first := ask(n, node.OpAcquire, "k", "a")
		second := ask(n, node.OpAcquire, "k", "b")
		time.Sleep(30 * time.Millisecond)
		n.Up()
		first.vote(t, node.VoteYes, 30*time.Millisecond)
		assert.Equal(t, "a", second.vote(t, node.VoteForeign, 30*time.Millisecond).Value)
		time.Sleep(time.Second)
		assert.Empty(t, first.answers, "a second answer")
	})
}

func TestASlowNodeThatHungAnswersInTheTimeLeft(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Hang()
		n.Slow(20 * time.Millisecond)
		early := ask(n, node.OpAcquire, "late", "a")
		time.Sleep(20 * time.Millisecond)
		late := ask(n, node.OpAcquire, "in time", "a")
		time.Sleep(20 * time.Millisecond)
		n.Resume()
		early.timesOut(t)
		late.vote(t, node.VoteYes, 40*time.Millisecond)
		assert.Equal(t, 2, n.Len())
	})
}

func TestSlowDelaysTheAnswerAndNotTheCommand(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Slow(timeout)
		inTime := ask(n, node.OpAcquire, "k", "a")
		assert.Equal(t, "a", get(t, n, "k"), "carried out on arrival")
		inTime.vote(t, node.VoteYes, timeout)

		n.Slow(timeout + 1)
		tooLate := ask(n, node.OpRelease, "k", "a")
		assert.Equal(t, 0, n.Len(), "carried out on arrival")
		n.Slow(0)
		// This request is answered before the earlier, delayed request.
		ask(n, node.OpAcquire, "k", "b").vote(t, node.VoteYes, 0)
		tooLate.timesOut(t)
	})
}

func TestDroppedRepliesWereCarriedOut(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.DropReplies(2)
		set := ask(n, node.OpAcquire, "k", "a")
		assert.Equal(t, "a", get(t, n, "k"))
		foreign := ask(n, node.OpAcquire, "k", "b")
		ask(n, node.OpAcquire, "k", "b").vote(t, node.VoteForeign, 0)
		set.timesOut(t)
		foreign.timesOut(t)
		assert.Equal(t, node.VoteYes, n.Commands()[0].Answer.Vote, "the record says what was done")
		assert.Equal(t, node.VoteForeign, n.Commands()[1].Answer.Vote)

		n.DropReplies(1)
		n.DropReplies(0)
		ask(n, node.OpRelease, "k", "a").vote(t, node.VoteYes, 0)
	})
}

func TestALateRequestIsOvertaken(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.DeliverLate(1, time.Second)
		late := ask(n, node.OpAcquire, "k", "orphan")
		ask(n, node.OpRelease, "k", "orphan").vote(t, node.VoteAbsent, 0)
		late.timesOut(t)
		time.Sleep(time.Second - timeout - 1)
		assert.Equal(t, 0, n.Len())
		time.Sleep(time.Nanosecond)
		synctest.Wait()
		_, left, ok := n.Get("k")
		assert.True(t, ok)
		assert.Equal(t, ttl, left)
		assert.Equal(t, node.VoteYes, n.Commands()[0].Answer.Vote)
		assert.Equal(t, time.Second, n.Commands()[0].Done.Sub(n.Commands()[0].Arrived))
	})
}

func TestALateRequestTimesOutAlthoughItArrivesBefore(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.DeliverLate(1, timeout/2)
		late := ask(n, node.OpAcquire, "k", "a")
		time.Sleep(timeout / 2)
		synctest.Wait()
		assert.Equal(t, "a", get(t, n, "k"))
		late.timesOut(t)
	})
}

func TestLateRequestDependsOnTheNodeStateAtArrival(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(n *redlocktest.Node)
		afterUp   int // number of keys after Up
	}{
		"a hung node keeps it":          {(*redlocktest.Node).Hang, 1},
		"a node that is down loses it":  {(*redlocktest.Node).Down, 0},
		"a closed connection loses it":  {func(n *redlocktest.Node) { n.Close() }, 0},
		"a node that was down takes it": {func(n *redlocktest.Node) { n.Down(); n.Up() }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, n *redlocktest.Node) {
				n.DeliverLate(1, time.Second)
				ask(n, node.OpAcquire, "k", "a").timesOut(t)
				c.meanwhile(n)
				time.Sleep(time.Second)
				synctest.Wait()
				n.Up()
				assert.Equal(t, c.afterUp, n.Len())
			})
		})
	}
}

func TestForgetLosesAllKeys(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		ask(n, node.OpAcquire, "k", "a").vote(t, node.VoteYes, 0)
		n.Forget()
		assert.Equal(t, 0, n.Len())
		ask(n, node.OpExtend, "k", "a").vote(t, node.VoteAbsent, 0)
		ask(n, node.OpHeal, "k", "a").vote(t, node.VoteYes, 0)
	})
}

func TestAnswerIsGivenToEveryCommandAndChangesNothing(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		full := errors.New("OOM command not allowed when used memory > 'maxmemory'")
		n.Set("k", "a", time.Minute)
		n.Answer(full)
		assert.NoError(t, n.Connect(t.Context()))
		for _, op := range []node.Op{node.OpAcquire, node.OpExtend, node.OpHeal, node.OpRelease} {
			assert.Equal(t, full, ask(n, op, "k", "a").vote(t, node.VoteError, 0).Err)
		}
		_, left, _ := n.Get("k")
		assert.Equal(t, time.Minute, left)
		n.Answer(nil)
		ask(n, node.OpRelease, "k", "a").vote(t, node.VoteYes, 0)
	})
}

func TestConnectWaitsForAHungNode(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Hang()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		assert.ErrorIs(t, n.Connect(ctx), context.DeadlineExceeded)
		assert.Equal(t, time.Second, time.Since(start))

		for _, end := range []struct {
			by   func(*redlocktest.Node)
			want require.ErrorAssertionFunc
		}{
			{(*redlocktest.Node).Resume, require.NoError},
			{(*redlocktest.Node).Down, require.Error},
			{func(n *redlocktest.Node) { n.Close() }, require.Error},
		} {
			n.Hang()
			time.AfterFunc(time.Minute, func() { end.by(n) })
			end.want(t, n.Connect(t.Context()))
		}
	})
}

func TestCloseAnswersPendingRequestsAndLeavesNoTimer(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		other := n.Conn()
		defer other.Close()
		n.Slow(20 * time.Millisecond)
		slow, another := ask(n, node.OpAcquire, "slow", "a"), ask(other, node.OpAcquire, "other", "a")
		n.DeliverLate(1, time.Minute)
		late := ask(n, node.OpAcquire, "late", "a")
		n.Hang()
		silent := ask(n, node.OpAcquire, "silent", "a")

		require.NoError(t, n.Close())
		require.NoError(t, n.Close())
		for _, a := range []*sentRequest{slow, late, silent} {
			assert.ErrorIs(t, a.vote(t, node.VoteUnknown, 0).Err, redlock.ErrClosed)
		}
		assert.ErrorIs(t, ask(n, node.OpRelease, "slow", "a").vote(t, node.VoteNotSent, 0).Err, redlock.ErrClosed)
		another.vote(t, node.VoteYes, 20*time.Millisecond)
		time.Sleep(time.Hour)
		n.Resume()
		assert.Equal(t, "a", get(t, n, "silent"), "what had arrived is carried out")
		assert.Equal(t, 1, n.Len(), "what was late is lost, the rest has expired")
		ask(other, node.OpRelease, "silent", "a").vote(t, node.VoteYes, 20*time.Millisecond)
	})
}

// Faults are switched while requests are under way: nothing deadlocks, and each
// request is answered once, within its timeout.
func TestFaultsMayChangeUnderLoad(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		stop := time.Now().Add(10 * time.Second)
		go func() {
			faults := []func(){
				n.Hang, n.Resume, n.Down, n.Up, n.Forget,
				func() { n.Slow(10 * time.Millisecond) }, func() { n.DropReplies(3) },
				func() { n.DeliverLate(3, 70*time.Millisecond) }, func() { n.Slow(0) },
			}
			for i := 0; time.Now().Before(stop); i++ {
				faults[i%len(faults)]()
				time.Sleep(7 * time.Millisecond)
			}
			n.Up()
		}()
		var all []*sentRequest
		for time.Now().Before(stop) {
			for _, op := range []node.Op{node.OpAcquire, node.OpExtend, node.OpRelease, node.OpRelease} {
				all = append(all, ask(n, op, "k", "a"))
			}
			time.Sleep(3 * time.Millisecond)
		}
		time.Sleep(time.Second)
		assert.Zero(t, redlocktest.Open(n))
		votes := make(map[node.Vote]int)
		for _, a := range all {
			require.Len(t, a.answers, 1)
			got := <-a.answers
			assert.LessOrEqual(t, got.after, timeout)
			votes[got.Vote]++
		}
		for _, v := range []node.Vote{node.VoteYes, node.VoteAbsent, node.VoteUnknown, node.VoteNotSent} {
			assert.Greater(t, votes[v], 100, "%v: too few to prove anything", v)
		}
	})
}
