package redisnode_test

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

const (
	replyNoAuth = "-NOAUTH Authentication required.\r\n"
	replyNoPerm = "-NOPERM this user has no permissions to run the 'set' command\r\n"
)

var staticLogin = stubConfig{options: redis.Options{Username: "user", Password: "secret"}}

// refused answers one acquisition with an error reply, and returns its error.
func (s *stub) refused(t *testing.T, p *peer, reply string) error {
	t.Helper()
	answer := s.acquire("job", "ours")
	p.expect(t, "set")
	p.reply(reply)
	return requireVote(t, node.VoteError, answer).Err
}

// serve lets one acquisition succeed.
func (s *stub) serve(t *testing.T, p *peer) {
	t.Helper()
	answer := s.acquire("job", "ours")
	p.expect(t, "set")
	p.reply(replyOK)
	requireVote(t, node.VoteYes, answer)
}

// nextPeer waits out the backoff and connects again.
func (s *stub) nextPeer(t *testing.T) *peer {
	t.Helper()
	time.Sleep(nodeTimeout)
	require.NoError(t, s.Connect(t.Context()))
	require.Len(t, s.peers, 1)
	return <-s.peers
}

func TestErrorIsPermanentOnlyIfANewConnectionGetsItToo(t *testing.T) {
	for _, reply := range []string{replyNoAuth, replyNoPerm, "-ERR operation not permitted\r\n", "-MOVED 1 127.0.0.1:6380\r\n"} {
		withStub(t, staticLogin, func(t *testing.T, s *stub, p *peer) {
			s.serve(t, p)
			require.NotErrorIs(t, s.refused(t, p, reply), node.ErrConfig, reply)
			require.ErrorIs(t, s.refused(t, s.nextPeer(t), reply), node.ErrConfig, reply)
		})
	}
}

func TestRepeatedLogoutsAreNeverPermanent(t *testing.T) {
	withStub(t, staticLogin, func(t *testing.T, s *stub, p *peer) {
		for range 3 { // the first connection is logged out before its first request
			first, second := s.acquire("a", "ours"), s.acquire("b", "ours")
			p.reply(replyNoAuth + replyNoAuth)
			require.NotErrorIs(t, requireVote(t, node.VoteError, first).Err, node.ErrConfig)
			require.NotErrorIs(t, requireVote(t, node.VoteError, second).Err, node.ErrConfig)
			require.NotErrorIs(t, requireVote(t, node.VoteNotSent, s.acquire("c", "ours")).Err, node.ErrConfig)
			p = s.nextPeer(t)
			s.serve(t, p)
		}
	})
}

func TestLogoutFoundByThePingIsNotPermanent(t *testing.T) {
	withStub(t, staticLogin, func(t *testing.T, s *stub, p *peer) {
		time.Sleep(pingAfter)
		answer := s.acquire("job", "ours")
		p.expect(t, "ping")
		p.reply(replyNoAuth)
		assert.NotErrorIs(t, requireVote(t, node.VoteNotSent, answer).Err, node.ErrConfig)
		s.serve(t, s.nextPeer(t))
	})
}

func TestForbiddenKeyDoesNotKeepReplacingTheConnection(t *testing.T) {
	withStub(t, staticLogin, func(t *testing.T, s *stub, p *peer) {
		for range 3 {
			require.ErrorIs(t, s.refused(t, p, replyNoPerm), node.ErrConfig)
			s.serve(t, p)
		}
		assert.Empty(t, s.peers)
	})
}

func TestConnectionToADemotedMasterIsReplaced(t *testing.T) {
	for _, reply := range []string{
		"-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.\r\n",
		"-ERR Error running script (call to f_1): @user_script:1: -MASTERDOWN Link with MASTER is down\r\n",
	} {
		withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
			assert.NotErrorIs(t, s.refused(t, p, reply), node.ErrConfig)
			require.True(t, p.isClosed())
			s.serve(t, s.nextPeer(t))
		})
	}
}

func TestAFewRetriesOnAReplicaKeepTheBackoffShort(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		for range 6 {
			require.ErrorContains(t, s.refused(t, p, "-READONLY replica\r\n"), "READONLY")
			time.Sleep(170 * time.Millisecond)
			require.NoError(t, s.Connect(t.Context()))
			p = <-s.peers
		}
		s.serve(t, p)
	})
}
