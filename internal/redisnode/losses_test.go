//go:build go1.25

package redisnode_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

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

func TestTimeoutReplacesTheConnectionAfterARecentLoss(t *testing.T) {
	afterLostConnection(t, func(t *testing.T, s *stub, p *peer) {
		s.timeOut(t)
		s.requireReconnect(t)
		time.Sleep(maxSilence)
		assert.True(t, p.isClosed())
	})
}

func TestLateReplyEndsEarlyReplacement(t *testing.T) {
	afterLostConnection(t, func(t *testing.T, s *stub, p *peer) {
		s.timeOut(t)
		p.reply(replyOK)
		assert.True(t, p.isClosed())
		s.requireReconnect(t)
		s.timeOut(t)
		assert.True(t, s.Ready())
	})
}

func TestLossIsForgottenAfterTenSeconds(t *testing.T) {
	afterLostConnection(t, func(t *testing.T, s *stub, p *peer) {
		for range 10 {
			time.Sleep(time.Second)
			s.acquire("job", "ours")
			p.reply(replyOK)
		}
		s.timeOut(t)
		assert.True(t, s.Ready())
	})
}
