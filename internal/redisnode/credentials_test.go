//go:build go1.25

package redisnode_test

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/auth"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

// A provider is an auth.StreamingCredentialsProvider.
type provider struct {
	mu        sync.Mutex
	current   auth.Credentials
	err       error
	listeners []auth.CredentialsListener
}

func (p *provider) Subscribe(listener auth.CredentialsListener) (auth.Credentials, auth.UnsubscribeFunc, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return nil, nil, p.err
	}
	p.listeners = append(p.listeners, listener)
	return p.current, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.listeners = slices.DeleteFunc(p.listeners, func(l auth.CredentialsListener) bool { return l == listener })
		return nil
	}, nil
}

func (p *provider) rotate(user, password string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = auth.NewBasicCredentials(user, password)
	for _, listener := range p.listeners {
		listener.OnNext(p.current)
	}
}

func newProvider() (*provider, stubConfig) {
	p := &provider{current: auth.NewBasicCredentials("user", "first")}
	return p, stubConfig{options: redis.Options{StreamingCredentialsProvider: p}}
}

func TestRotatedCredentialsAreSentWithinThePipeline(t *testing.T) {
	credentials, config := newProvider()
	withStub(t, config, func(t *testing.T, s *stub, p *peer) {
		assert.Equal(t, []string{"hello", "2", "auth", "user", "first"}, p.hello)
		before := s.acquire("a", "ours")
		p.expect(t, "set")
		credentials.rotate("user", "second")
		after := s.acquire("b", "ours")
		assert.Equal(t, []string{"auth", "user", "second"}, p.expect(t, "auth", "set")[0])
		p.reply(replyNull + replyOK + replyNull)
		requireVote(t, node.VoteForeign, before)
		requireVote(t, node.VoteForeign, after)

		credentials.rotate("", "third")
		assert.Equal(t, []string{"auth", "third"}, p.expect(t, "auth")[0])
	})
}

func TestFailedRotationKeepsTheCurrentLogin(t *testing.T) {
	credentials, config := newProvider()
	withStub(t, config, func(t *testing.T, s *stub, p *peer) {
		credentials.listeners[0].OnError(errors.New("token service is down"))
		credentials.listeners[0].OnNext(nil)
		p.expect(t)
		credentials.rotate("user", "wrong")
		p.reply("-WRONGPASS invalid username-password pair\r\n")
		answer := s.acquire("job", "ours")
		p.reply(replyOK)
		requireVote(t, node.VoteYes, answer)
	})
}

func TestCredentialsSubscriptionEndsWithItsConnection(t *testing.T) {
	credentials, config := newProvider()
	withStub(t, config, func(t *testing.T, s *stub, p *peer) {
		require.NoError(t, p.Close())
		synctest.Wait()
		assert.Empty(t, credentials.listeners)
		credentials.rotate("user", "second")
		assert.Contains(t, s.requireReconnect(t).hello, "second")
		assert.Len(t, credentials.listeners, 1)
		require.NoError(t, s.Close())
		synctest.Wait()
		assert.Empty(t, credentials.listeners)
	})
}

func TestConnectReportsAFailingCredentialsProvider(t *testing.T) {
	for want, credentials := range map[string]*provider{
		"token service is down":   {err: errors.New("token service is down")},
		"returned no credentials": {},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, func(o *redis.Options) { o.StreamingCredentialsProvider = credentials })
			require.ErrorContains(t, f.Connect(t.Context()), want)
			synctest.Wait()
			assert.Empty(t, credentials.listeners)
		})
	}
}
