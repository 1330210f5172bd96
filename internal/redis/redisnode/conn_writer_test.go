package redisnode_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

func TestWritesDoNotWaitForReplies(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		first := s.acquire("a", "ours")
		p.expect(t, "set")
		second := s.release("a", "ours")
		p.expect(t, "evalsha")
		third := s.acquire("b", "ours")
		p.expect(t, "set")
		p.reply(replyOK + replyNull + replyNull)
		requireVote(t, node.VoteYes, first)
		requireVote(t, node.VoteAbsent, second)
		requireVote(t, node.VoteForeign, third)
	})
}

func TestWithdrawnRequestIsNotSentAndTakesNoReply(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		s.release("job", "ours") // the next two requests are held until this EVALSHA is answered
		withdrawn := node.NewRequest(acquisition("job"), nodeTimeout, func(node.Answer) {})
		s.Send(withdrawn)
		next := s.acquire("job", "next")
		p.expect(t, "evalsha")
		require.True(t, withdrawn.Withdraw(node.ErrWithdrawn))
		p.reply(replyOne)
		assert.Contains(t, p.expect(t, "set")[0], "next")
		p.reply(replyOK)
		requireVote(t, node.VoteYes, next)
	})
}
