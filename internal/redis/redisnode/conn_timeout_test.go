package redisnode_test

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

func TestEachCallHasItsOwnDeadline(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, _ *peer) {
		const gap = nodeTimeout / 5
		first, long := s.acquire("a", "ours"), s.sendWithin(2*nodeTimeout, *acquisition("b"))
		time.Sleep(gap)
		last := s.acquire("c", "ours")
		requireTimeout(t, node.VoteUnknown, nodeTimeout-gap, first)
		requireTimeout(t, node.VoteUnknown, gap, last)
		requireTimeout(t, node.VoteUnknown, nodeTimeout-gap, long)
	})
}

func TestArrivedReplyCountsAlthoughTheReaderWasBlocked(t *testing.T) {
	withStub(t, stubConfig{}, testBlockedReader)
}

// testBlockedReader blocks the reader in two slow receivers in a row. Only the call
// that the server never answers may time out.
func testBlockedReader(t *testing.T, s *stub, p *peer) {
	const blocked, maxGrace = 2 * maxSilence, 50 * time.Millisecond
	slow := make(chan node.Answer, 2)
	for _, key := range []string{"a", "b"} {
		s.Send(node.NewRequest(acquisition(key), nodeTimeout, func(a node.Answer) {
			time.Sleep(blocked)
			slow <- a
		}))
	}
	answered, ignored := s.acquire("c", "ours"), s.acquire("d", "ours")
	for range 3 {
		p.reply(replyOK)
	}
	requireVote(t, node.VoteYes, slow)
	requireVote(t, node.VoteYes, slow)
	requireVote(t, node.VoteYes, answered)
	start := time.Now()
	assert.ErrorIs(t, requireVote(t, node.VoteUnknown, ignored).Err, node.ErrTimeout)
	assert.LessOrEqual(t, time.Since(start), maxGrace)
	assert.False(t, p.isClosed())
}

func TestDeepPipelineTimesOutOnlyWhenTheServerStops(t *testing.T) {
	const served, inFlight, queued, perStep = 1000, 1024, 100, 50
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		answers := make([]<-chan node.Answer, served+inFlight+queued)
		for i := range answers {
			answers[i] = s.acquire(fmt.Sprint(i), "ours")
		}
		for step := range slices.Chunk(answers[:served], perStep) {
			time.Sleep(nodeTimeout * 2 / 5)
			p.reply(strings.Repeat(replyOK, perStep))
			for _, answer := range step {
				requireVote(t, node.VoteYes, answer)
			}
		}
		require.Len(t, p.commands, served+inFlight)

		stopped := time.Now()
		requireTimeout(t, node.VoteNotSent, nodeTimeout, answers[len(answers)-1])
		for i, answer := range answers[served : len(answers)-1] {
			want := node.VoteUnknown
			if i >= inFlight {
				want = node.VoteNotSent
			}
			require.ErrorIs(t, requireVote(t, want, answer).Err, node.ErrTimeout)
		}
		assert.Equal(t, nodeTimeout, time.Since(stopped))
	})
}

func TestSilentConnectionIsReplacedWhileALongCallKeepsWaiting(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, old *peer) {
		s.bePatient()
		long := s.sendWithin(time.Minute, *acquisition("long"))
		requireTimeout(t, node.VoteUnknown, nodeTimeout, s.acquire("short", "ours"))
		time.Sleep(maxSilence - time.Nanosecond)
		require.True(t, s.Ready())
		time.Sleep(2 * time.Nanosecond)
		replacement := s.requireReconnect(t)

		require.Empty(t, long)
		old.expect(t, "set", "set")
		old.reply(replyOK)
		requireVote(t, node.VoteYes, long)
		assert.True(t, old.isClosed(), "no call waits for the old connection")
		assert.False(t, replacement.isClosed())
	})
}

func TestLongCallTimesOutOnARetiredConnection(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		s.bePatient()
		s.acquire("short", "ours")
		requireTimeout(t, node.VoteUnknown, time.Minute, s.sendWithin(time.Minute, *acquisition("long")))
		assert.True(t, p.isClosed())
	})
}

// A deadlinelessConn ignores deadlines, as an SSH tunnel does, and returns err instead.
type deadlinelessConn struct {
	net.Conn
	err error
}

func (c deadlinelessConn) SetDeadline(time.Time) error      { return c.err }
func (c deadlinelessConn) SetReadDeadline(time.Time) error  { return c.err }
func (c deadlinelessConn) SetWriteDeadline(time.Time) error { return c.err }

func TestTimeoutsWorkOnAConnectionThatIgnoresDeadlines(t *testing.T) {
	for name, err := range map[string]error{"silently": nil, "with an error": errors.ErrUnsupported} {
		config := stubConfig{wrap: func(c *stubConn) net.Conn { return deadlinelessConn{c, err} }}
		t.Run(name, func(t *testing.T) {
			withStub(t, config, testLateReply)
			withStub(t, config, testBlockedReader)
		})
	}
}

func TestLateRepliesDoNotKeepQueuedCallsWaiting(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		for i := range 100 {
			s.acquire(fmt.Sprint(i), "ours")
		}
		time.Sleep(2 * nodeTimeout)
		queued := s.acquire("job", "ours")
		time.Sleep(nodeTimeout / 2)
		p.reply(replyOK)
		requireTimeout(t, node.VoteNotSent, nodeTimeout/2, queued)
	})
}

// afterLostConnection runs test once the first connection has been replaced for silence.
func afterLostConnection(t *testing.T, test func(t *testing.T, s *stub, p *peer)) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, _ *peer) {
		s.timeOut(t)
		time.Sleep(maxSilence + time.Nanosecond)
		test(t, s, s.requireReconnect(t))
	})
}

func (s *stub) timeOut(t *testing.T) {
	t.Helper()
	requireTimeout(t, node.VoteUnknown, nodeTimeout, s.acquire("job", "ours"))
}

// serveFor answers one request per second, so that the connection needs no PING.
func (s *stub) serveFor(d time.Duration, p *peer) {
	for range d / time.Second {
		time.Sleep(time.Second)
		s.acquire("job", "ours")
		p.reply(replyOK)
	}
}

func TestTimeoutReplacesTheConnectionAfterARecentLoss(t *testing.T) {
	afterLostConnection(t, func(t *testing.T, s *stub, p *peer) {
		s.timeOut(t)
		s.requireReconnect(t)
		time.Sleep(maxSilence)
		assert.True(t, p.isClosed())
	})
}

func TestLateReplyDoesNotEndEarlyReplacement(t *testing.T) {
	afterLostConnection(t, func(t *testing.T, s *stub, p *peer) {
		s.timeOut(t)
		p.reply(replyOK)
		assert.True(t, p.isClosed())
		s.requireReconnect(t)
		s.timeOut(t)
		assert.False(t, s.Ready())
	})
}

func TestLossIsForgottenAfterTenSeconds(t *testing.T) {
	afterLostConnection(t, func(t *testing.T, s *stub, p *peer) {
		s.serveFor(10*time.Second, p)
		s.timeOut(t)
		assert.True(t, s.Ready())
	})
}

func TestReplacedConnectionRenewsTheLossUnlessItReplies(t *testing.T) {
	for _, replies := range []bool{false, true} {
		afterLostConnection(t, func(t *testing.T, s *stub, p *peer) {
			s.serveFor(6*time.Second, p)
			s.timeOut(t)
			if replies {
				p.reply(replyOK)
			}
			s.serveFor(6*time.Second, s.requireReconnect(t))
			s.timeOut(t)
			assert.Equal(t, replies, s.Ready())
		})
	}
}

func TestCommandIsNotWrittenBehindAStalledCommandAfterARecentLoss(t *testing.T) {
	afterLostConnection(t, func(t *testing.T, s *stub, _ *peer) {
		stalled := s.acquire("first", "ours")
		time.Sleep(nodeTimeout / 2)
		next := s.acquire("second", "ours")
		requireVote(t, node.VoteUnknown, stalled)
		time.Sleep(nodeTimeout * 2 / 5) // redial jitter
		require.Len(t, s.peers, 1)
		(<-s.peers).reply(replyOK)
		requireVote(t, node.VoteYes, next)
	})
}
