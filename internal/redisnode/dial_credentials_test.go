//go:build go1.25

package redisnode_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
	calls     atomic.Int64
	gate      chan struct{} // if set, Subscribe waits until it is closed
}

func (p *provider) Subscribe(listener auth.CredentialsListener) (auth.Credentials, auth.UnsubscribeFunc, error) {
	p.calls.Add(1)
	if p.gate != nil {
		<-p.gate
	}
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

func TestCredentialsSubscriptionLastsAsLongAsTheNode(t *testing.T) {
	credentials, config := newProvider()
	withStub(t, config, func(t *testing.T, s *stub, p *peer) {
		require.NoError(t, p.Close())
		synctest.Wait()
		assert.Len(t, credentials.listeners, 1)
		credentials.rotate("user", "second")
		assert.Contains(t, s.requireReconnect(t).hello, "second")
		assert.EqualValues(t, 1, credentials.calls.Load())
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

func TestBlockedProviderIsNamedAndHoldsFewGoroutines(t *testing.T) {
	for name, most := range map[string]int64{"StreamingCredentialsProvider": 1, "CredentialsProviderContext": 5, "CredentialsProvider": 5} {
		synctest.Test(t, func(t *testing.T) {
			credentials, config := newProvider()
			credentials.gate = make(chan struct{})
			unblock := sync.OnceFunc(func() { close(credentials.gate) })
			defer unblock()
			ask := func() (string, string) {
				credentials.calls.Add(1)
				<-credentials.gate
				return "user", "first"
			}
			switch name {
			case "CredentialsProvider":
				config.options = redis.Options{CredentialsProvider: ask}
			case "CredentialsProviderContext":
				config.options = redis.Options{CredentialsProviderContext: func(context.Context) (string, string, error) {
					user, password := ask()
					return user, password, nil
				}}
			}
			config.options.Dialer = func(context.Context, string, string) (net.Conn, error) {
				_, conn := newPeer(config)
				return conn, nil
			}
			f := &fixture{Node: newNode(t, &config.options)}
			for range 20 {
				assert.ErrorContains(t, f.Connect(t.Context()), name)
				assert.ErrorContains(t, requireVote(t, node.VoteNotSent, f.acquire("job", "ours")).Err, name)
				time.Sleep(time.Second)
			}
			assert.Equal(t, most, credentials.calls.Load(), name)
			unblock()
			time.Sleep(2 * time.Second)
			assert.NoError(t, f.Connect(t.Context()), name)
		})
	}
}

func TestSubscriptionThatBeginsAfterCloseIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		credentials, _ := newProvider()
		credentials.gate = make(chan struct{})
		f := newFixture(t, func(o *redis.Options) { o.StreamingCredentialsProvider = credentials })
		require.Error(t, f.Connect(t.Context()))
		require.NoError(t, f.Close())
		close(credentials.gate)
		synctest.Wait()
		assert.Empty(t, credentials.listeners)
	})
}

func TestRotationDuringTheHandshakeIsSentAfterIt(t *testing.T) {
	credentials, config := newProvider()
	config.options.OnConnect = func(context.Context, *redis.Conn) error {
		credentials.rotate("user", "second")
		return nil
	}
	withStub(t, config, func(t *testing.T, s *stub, p *peer) {
		assert.Equal(t, []string{"auth", "user", "second"}, p.expect(t, "auth")[0])
	})
}

func TestFailedStreamIsReplacedOnceItsCredentialsAreRefused(t *testing.T) {
	credentials, config := newProvider()
	var expired atomic.Bool
	config.refuse = func(command string) string {
		if expired.Load() && (command == "hello" || command == "auth") {
			return "-WRONGPASS invalid username-password pair\r\n"
		}
		return ""
	}
	withStub(t, config, func(t *testing.T, s *stub, p *peer) {
		credentials.listeners[0].OnError(errors.New("token service is down"))
		expired.Store(true)
		require.NoError(t, p.Close())
		synctest.Wait()
		assert.ErrorContains(t, s.Connect(t.Context()), "token service is down")
		<-s.peers
		// Change the credentials without notifying the listeners.
		credentials.current = auth.NewBasicCredentials("user", "second")
		expired.Store(false)
		time.Sleep(time.Second)
		assert.Contains(t, s.requireReconnect(t).hello, "second")
		assert.Len(t, credentials.listeners, 1)
	})
}
