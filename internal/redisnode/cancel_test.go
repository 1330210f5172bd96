//go:build go1.25

package redisnode_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/redisnode"
)

// endsAfterCheck is a context that is cancelled just after the first call of Err.
type endsAfterCheck struct {
	context.Context
	cancel context.CancelFunc
}

func (c endsAfterCheck) Err() error {
	defer c.cancel()
	return c.Context.Err()
}

// The client cancels Connect as soon as the other nodes form a quorum.
func TestConnectDialsEvenIfItsContextEndsJustAfterItBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		n := redisnode.New(&redis.Options{Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
			dials.Add(1)
			<-ctx.Done()
			return nil, errors.New("no route")
		}}, redisnode.Settings{NodeTimeout: time.Second, ConnectTimeout: time.Minute})
		defer n.Close()

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		assert.ErrorIs(t, n.Connect(endsAfterCheck{ctx, cancel}), context.Canceled)
		synctest.Wait()
		assert.EqualValues(t, 1, dials.Load())
	})
}
