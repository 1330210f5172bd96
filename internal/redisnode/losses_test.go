//go:build go1.25

package redisnode_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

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
