package tests

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/auth"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A tokenService is an auth.ContextStreamingCredentialsProvider whose first request hangs.
type tokenService struct {
	latency time.Duration   // of each later request
	testCtx context.Context // ends a request that has no context

	requests, subscriptions, cancellations atomic.Int64
}

func (s *tokenService) Subscribe(l auth.CredentialsListener) (auth.Credentials, auth.UnsubscribeFunc, error) {
	return s.SubscribeWithContext(s.testCtx, l)
}

func (s *tokenService) SubscribeWithContext(ctx context.Context, _ auth.CredentialsListener) (auth.Credentials, auth.UnsubscribeFunc, error) {
	var answered <-chan time.Time
	if s.requests.Add(1) > 1 {
		answered = time.After(s.latency)
	}
	select {
	case <-answered:
	case <-ctx.Done():
		return nil, nil, errors.Join(errors.New("no token"), ctx.Err())
	}

	s.subscriptions.Add(1)
	unsubscribe := func() error {
		s.cancellations.Add(1)
		return nil
	}
	return auth.NewBasicCredentials("", ""), unsubscribe, nil
}

func TestAHungRequestForCredentialsDoesNotDisableANode(t *testing.T) {
	// Parallel dials begin a second apart, and the default ConnectTimeout is 5 s.
	for _, latency := range []time.Duration{time.Millisecond, 3 * time.Second, 8 * time.Second} {
		for kind, newClient := range universalClients {
			t.Run(kind+"/"+latency.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					servers, stop := embedded.Start(1)
					defer stop()
					service := &tokenService{latency: latency, testCtx: t.Context()}
					opt := servers[0].Options()
					opt.StreamingCredentialsProvider = service
					client, err := redlock.NewFromUniversal([]redis.UniversalClient{closedAtEnd(t, newClient(opt))}, nil)
					require.NoError(t, err)
					defer client.Close()

					for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(100 * time.Millisecond) {
						err = client.Ping(t.Context())
					}

					require.Positive(t, service.subscriptions.Load())
					if kind != "Cluster" { // see universalClients
						require.NoError(t, err)
						assert.EqualValues(t, 1, service.subscriptions.Load())
						assert.Zero(t, service.cancellations.Load(), "the subscription outlasts its dial")
					}

					require.NoError(t, client.Close())
					synctest.Wait()
					assert.Equal(t, service.subscriptions.Load(), service.cancellations.Load())
				})
			})
		}
	}
}
