package redisnode_test

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/node"
)

const pushMessage = ">2\r\n$10\r\ninvalidate\r\n*1\r\n+OK\r\n"

type lateReceiver struct{ answers, late chan node.Answer }

func (r lateReceiver) Answered(_ *node.Request, a node.Answer)     { r.answers <- a }
func (r lateReceiver) AnsweredLate(_ *node.Request, a node.Answer) { r.late <- a }

func TestLateReplyIsReportedAndKeepsTheConnection(t *testing.T) {
	withStub(t, stubConfig{}, testLateReply)
}

func testLateReply(t *testing.T, s *stub, p *peer) {
	first := lateReceiver{make(chan node.Answer, 2), make(chan node.Answer, 2)}
	s.Send(&node.Request{Command: acquisition("job"), Timeout: nodeTimeout, To: first})
	requireTimeout(t, node.VoteUnknown, nodeTimeout, first.answers)
	time.Sleep(maxSilence - time.Nanosecond)
	second := s.acquire("job", "second")
	p.expect(t, "set", "set")
	p.reply(replyOK + replyNull)
	requireVote(t, node.VoteForeign, second)
	require.Len(t, first.late, 1)
	requireVote(t, node.VoteYes, first.late)
	time.Sleep(2 * maxSilence)
	assert.Empty(t, first.answers)
	assert.False(t, p.isClosed())
}

// A retry starts as soon as the node is ready, and needs the late reply's latency for its timeout.
func TestOverdueConnectionIsReadyOnlyAfterItsLateReplyIsDelivered(t *testing.T) {
	const longTimeout = 1500 * time.Millisecond
	var dials atomic.Int64
	stallLaterDials := func(conn *stubConn) net.Conn {
		if dials.Add(1) == 1 {
			return conn
		}
		_ = conn.Close()
		unread, _ := net.Pipe()
		return unread
	}

	withStub(t, stubConfig{wrap: stallLaterDials}, func(t *testing.T, s *stub, p *peer) {
		s.bePatient()
		receiver := lateReceiver{answers: make(chan node.Answer, 1), late: make(chan node.Answer)}
		s.Send(&node.Request{Command: acquisition("job"), Timeout: longTimeout, To: receiver})
		requireTimeout(t, node.VoteUnknown, longTimeout, receiver.answers)

		p.reply(replyOK)
		assert.False(t, s.Ready())
		requireVote(t, node.VoteYes, receiver.late)
		synctest.Wait()
		assert.True(t, s.Ready())
	})
}

func TestLateNoScriptReplyIsNotRetried(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		requireTimeout(t, node.VoteUnknown, nodeTimeout, s.release("job", "ours"))
		p.reply(replyNoScript)
		p.expect(t, "evalsha")
	})
}

func TestInvalidReplyFailsLaterCallsAndTheConnection(t *testing.T) {
	for name, c := range map[string]struct{ reply, want string }{
		"malformed":        {"HTTP/1.1 400 Bad Request\r\n", "not a Redis reply"},
		"oversized length": {"$2000000\r\n", "exceeds 1 MiB"},
		"oversized line":   {strings.Repeat("+", resp.MaxSize), "exceeds 1 MiB"},
		"wrong type":       {replyOne, "unexpected reply"},
		"wrong text":       {"+QUEUED\r\n", "unexpected reply"},
	} {
		t.Run(name, func(t *testing.T) {
			withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
				before, invalid, after := s.acquire("a", "ours"), s.acquire("b", "ours"), s.acquire("c", "ours")
				p.reply(replyOK + c.reply + replyOK)
				requireVote(t, node.VoteYes, before)
				assert.ErrorContains(t, requireVote(t, node.VoteUnknown, invalid).Err, c.want)
				requireVote(t, node.VoteUnknown, after)
				require.True(t, p.isClosed())
				s.requireReconnect(t)
			})
		})
	}
}

func TestUnsolicitedReplyClosesTheConnection(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		p.reply(replyOK)
		require.True(t, p.isClosed())
		p = s.requireReconnect(t)

		answer := s.acquire("job", "ours")
		p.reply(replyNull + replyOK)
		requireVote(t, node.VoteForeign, answer)
		require.True(t, p.isClosed())
	})
}

func TestPushesAndAttributesAreSkippedInAFragmentedStream(t *testing.T) {
	withStub(t, stubConfig{options: redis.Options{Protocol: 3}}, func(t *testing.T, s *stub, p *peer) {
		p.reply(pushMessage)
		first, second := s.acquire("a", "ours"), s.acquire("b", "ours")
		for _, b := range pushMessage + "_\r\n|1\r\n+key\r\n+value\r\n" + replyOK + pushMessage {
			p.reply(string(b))
		}
		requireVote(t, node.VoteForeign, first)
		requireVote(t, node.VoteYes, second)
		assert.False(t, p.isClosed())
	})
}

func TestPushDoesNotPostponeATimeout(t *testing.T) {
	withStub(t, stubConfig{options: redis.Options{Protocol: 3}}, func(t *testing.T, s *stub, p *peer) {
		answer := s.acquire("job", "ours")
		time.Sleep(nodeTimeout / 2)
		p.reply(pushMessage)
		requireTimeout(t, node.VoteUnknown, nodeTimeout/2, answer)
	})
}

func TestPushMayBeSplitAcrossTheEndOfTheHandshake(t *testing.T) {
	for split := range len(pushMessage) + 1 {
		t.Run(fmt.Sprint("split=", split), func(t *testing.T) {
			config := stubConfig{options: redis.Options{Protocol: 3}, afterHandshake: pushMessage[:split]}
			withStub(t, config, func(t *testing.T, s *stub, p *peer) {
				answer := s.acquire("job", "ours")
				p.reply(pushMessage[split:] + replyNull)
				requireVote(t, node.VoteForeign, answer)
				assert.False(t, p.isClosed())
			})
		})
	}
}
