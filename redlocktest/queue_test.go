package redlocktest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// wait is the Command.Wait of the OpQueue requests in these tests.
const wait = time.Second

func queue(n node.Node, value string) *sentRequest {
	return askFor(n, &node.Command{Op: node.OpQueue, Key: "k", Value: value, TTL: ttl, Wait: wait})
}

// pass releases a value and passes the key to the next waiter.
func pass(n node.Node, value string) *sentRequest {
	return askFor(n, &node.Command{Op: node.OpRelease, Key: "k", Value: value, TTL: ttl, Pass: true})
}

func TestReleaseAnswersTheNextWaiterBeforeSendReturns(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		queue(n, "a").vote(t, node.VoteYes, 0)
		b, c := queue(n, "b"), queue(n, "c")
		first := askFor(n, &node.Command{Op: node.OpQueue, Key: "k", Value: "d", TTL: time.Second, First: true, Wait: wait})
		assert.Equal(t, []string{"d", "b", "c"}, n.Waiting("k"))

		pass(n, "a").vote(t, node.VoteYes, 0)
		assert.Len(t, first.answers, 1)
		value, left, _ := n.Get("k")
		assert.Equal(t, "d", value)
		assert.Equal(t, time.Second, left, "each gets its own TTL")
		assert.Equal(t, node.VoteYes, n.Commands()[3].Answer.Vote, "the record says what came of it")

		pass(n, "b").vote(t, node.VoteForeign, 0)
		pass(n, "d").vote(t, node.VoteYes, 0)
		c.vote(t, node.VoteYes, 0)
		assert.Empty(t, b.answers)
		assert.True(t, b.Withdraw(node.ErrWithdrawn), "it is parked")
		b.vote(t, node.VoteQueued, 0)
		assert.Empty(t, n.Waiting("k"))
	})
}

func TestHowLongARequestWaits(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		for _, c := range []struct {
			lives       time.Duration // the key's TTL; 0 means no expiry
			wait        time.Duration
			first, next time.Duration
		}{
			{0, wait, wait, wait + wait/8},
			{time.Minute, 9 * time.Second, 9 * time.Second, node.MaxWait},
			{wait, 2 * wait, wait + 5*time.Millisecond, wait + 42*time.Millisecond}, // the stagger of "d" is 37 ms
			{0, 0, 1, 1}, // a Wait of zero ends after the minimum timer duration
		} {
			n.Forget()
			n.Set("k", "a", c.lives)
			command := node.Command{Op: node.OpQueue, Key: "k", TTL: ttl, Wait: c.wait}
			b, d := command, command
			b.Value, d.Value = "b", "d"
			first, next := askFor(n, &b), askFor(n, &d)
			assert.Equal(t, "a", first.vote(t, node.VoteQueued, c.first).Value)
			next.vote(t, node.VoteQueued, c.next)
			assert.Equal(t, []string{"b", "d"}, n.Waiting("k"), "they keep their places")
		}
	})
}

func TestOnlyDisconnectedWaitersAreSkipped(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(n *redlocktest.Node, conn node.Node, r *node.Request)
		next      string
	}{
		"withdrawn":      {func(_ *redlocktest.Node, _ node.Node, r *node.Request) { r.Withdraw(node.ErrWithdrawn) }, "b"},
		"time over":      {func(*redlocktest.Node, node.Node, *node.Request) { time.Sleep(wait) }, "b"},
		"hung meanwhile": {func(n *redlocktest.Node, _ node.Node, _ *node.Request) { n.Hang(); n.Resume() }, "b"},
		"closed":         {func(_ *redlocktest.Node, conn node.Node, _ *node.Request) { conn.Close() }, "c"},
		"down meanwhile": {func(n *redlocktest.Node, _ node.Node, _ *node.Request) { n.Down(); n.Up() }, "c"},
		"and back": {func(n *redlocktest.Node, conn node.Node, _ *node.Request) {
			n.Down()
			n.Up()
			askFor(conn, &node.Command{Op: node.OpQueue, Key: "another", Value: "b", TTL: ttl})
		}, "b"},
	} {
		bubble(t, func(t *testing.T, n *redlocktest.Node) {
			conn := n.Conn()
			defer conn.Close()
			ask(n, node.OpAcquire, "k", "a").vote(t, node.VoteYes, 0)
			b := queue(conn, "b")
			queue(n, "c")
			c.meanwhile(n, conn, b.Request)
			queue(n, "c")
			assert.Equal(t, c.next, n.Waiting("k")[0], name)
			pass(n, "a").vote(t, node.VoteYes, 0)
			assert.Equal(t, c.next, get(t, n, "k"), name)
		})
	}
}

// As on Redis, an expiry alone grants nothing. The key is passed on only when a command arrives.
func TestNextRequestPassesAnExpiredKeyToTheFirstWaiter(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Set("k", "a", 10*time.Millisecond)
		b := queue(n, "b")
		b.vote(t, node.VoteQueued, 15*time.Millisecond)
		assert.Equal(t, 0, n.Len())
		c := queue(n, "c")
		assert.Equal(t, "b", get(t, n, "k"))
		assert.Equal(t, "b", c.vote(t, node.VoteQueued, wait).Value)
		queue(n, "b").vote(t, node.VoteYes, 0)

		n.Delete("k")
		assert.Equal(t, []string{"c"}, n.Waiting("k"), "another program tells nobody")
		pass(n, "b").vote(t, node.VoteAbsent, 0)
		assert.Equal(t, "c", get(t, n, "k"), "whose key was gone hands it on, too")
	})
}

func TestReleaseRemovesAQueueEntryOnlyIfTheTTLMatches(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Set("k", "a", 0)
		queue(n, "b")
		askFor(n, &node.Command{Op: node.OpRelease, Key: "k", Value: "b", Pass: true})
		askFor(n, &node.Command{Op: node.OpRelease, Key: "k", Value: "b", TTL: ttl + 1, Pass: true})
		assert.Equal(t, []string{"b"}, n.Waiting("k"))
		pass(n, "b")
		assert.Empty(t, n.Waiting("k"))
	})
}

func TestFaultsAffectTheGrantToTheNextWaiter(t *testing.T) {
	const late = 20 * time.Millisecond
	next := func(test func(t *testing.T, n *redlocktest.Node, b *sentRequest)) {
		bubble(t, func(t *testing.T, n *redlocktest.Node) {
			n.Set("k", "a", 0)
			test(t, n, queue(n, "b"))
		})
	}
	next(func(t *testing.T, n *redlocktest.Node, b *sentRequest) {
		n.Slow(late)
		time.Sleep(2 * timeout) // the timeout does not apply to a parked request
		pass(n, "a")
		assert.Equal(t, "b", get(t, n, "k"))
		b.vote(t, node.VoteYes, 2*timeout+late)
	})
	next(func(t *testing.T, n *redlocktest.Node, b *sentRequest) {
		n.DropReplies(2)
		pass(n, "a").timesOut(t)
		b.vote(t, node.VoteQueued, wait)
		queue(n, "b").vote(t, node.VoteYes, 0)
	})
	next(func(t *testing.T, n *redlocktest.Node, b *sentRequest) {
		n.Hang()
		pass(n, "a")
		time.Sleep(late)
		n.Resume()
		b.vote(t, node.VoteYes, late)
	})
	next(func(t *testing.T, n *redlocktest.Node, b *sentRequest) {
		n.DeliverLate(1, late)
		pass(n, "a")
		b.vote(t, node.VoteYes, late)
	})
	next(func(t *testing.T, n *redlocktest.Node, b *sentRequest) {
		n.Down()
		assert.EqualError(t, b.vote(t, node.VoteQueued, 0).Err, "connection reset by peer")
	})
	next(func(t *testing.T, n *redlocktest.Node, b *sentRequest) {
		n.Close()
		assert.ErrorIs(t, b.vote(t, node.VoteQueued, 0).Err, node.ErrClosed)
	})
	next(func(t *testing.T, n *redlocktest.Node, b *sentRequest) {
		n.Forget()
		assert.Empty(t, n.Waiting("k"))
		queue(n, "c").vote(t, node.VoteYes, 0)
		b.vote(t, node.VoteQueued, wait)
	})
}

func TestAFreeKeyIsGivenThoughTheConnectionIsClosed(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		conn := n.Conn()
		n.Hang()
		b := queue(conn, "b")
		conn.Close()
		b.vote(t, node.VoteUnknown, 0)
		n.Resume()
		assert.Equal(t, "b", get(t, n, "k"))
	})
}

// A request is parked only when its VoteQueued reply reaches the client.
func TestASlowNodeParksARequestLate(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		const late = 20 * time.Millisecond
		n.Set("k", "a", 0)
		n.Slow(late)
		withdrawn, told, waits := queue(n, "b"), queue(n, "c"), queue(n, "d")
		assert.False(t, withdrawn.Withdraw(node.ErrWithdrawn), "it has begun")
		pass(n, "b")
		pass(n, "a")
		assert.ErrorIs(t, withdrawn.vote(t, node.VoteQueued, late).Err, node.ErrWithdrawn)
		told.vote(t, node.VoteYes, late)
		waits.vote(t, node.VoteQueued, late+wait)

		n.Slow(timeout + 1)
		queue(n, "e").timesOut(t)
		assert.Equal(t, []string{"d", "e"}, n.Waiting("k"))
	})
}

func TestLateOlderRequestDoesNotReplaceTheNewerQueueEntry(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		n.Set("k", "a", 0)
		n.DeliverLate(1, 2*timeout)
		queue(n, "b").timesOut(t)
		again := queue(n, "b")
		time.Sleep(timeout)
		synctest.Wait()
		pass(n, "a")
		again.vote(t, node.VoteYes, timeout)
	})
}
