package redisnode_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

func TestIdleConnectionIsReused(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		for _, idle := range []time.Duration{time.Second, pingAfter, time.Hour} {
			time.Sleep(idle)
			requireVote(t, node.VoteYes, f.acquire(idle.String(), "ours"))
		}
		assert.EqualValues(t, 1, f.dials.Load())
	})
}

func TestRestartWhileIdleCostsNoVote(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		for _, idle := range []time.Duration{time.Second, pingAfter} {
			f.server.Down()
			f.server.Up()
			time.Sleep(idle)
			requireVote(t, node.VoteYes, f.acquire(idle.String(), "ours"))
		}
		assert.EqualValues(t, 3, f.dials.Load())
	})
}

func TestCommandIsNotSentOnAnIdleConnectionThatFailsItsPing(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		time.Sleep(pingAfter)
		f.Hang()
		a := requireVote(t, node.VoteNotSent, f.acquire("job", "ours"))
		assert.ErrorIs(t, a.Err, node.ErrTimeout)
		f.Resume()
		synctest.Wait()
		assert.Empty(t, f.server.Keys())
	})
}

func TestLateReplyIsNotMatchedToTheNextCommand(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		f.Hang()
		start := time.Now()
		a := requireVote(t, node.VoteUnknown, f.acquire("job", "first"))
		assert.ErrorIs(t, a.Err, node.ErrTimeout)
		assert.Equal(t, nodeTimeout, time.Since(start))
		f.Resume()
		synctest.Wait() // the server runs the first SET and replies OK
		requireVote(t, node.VoteForeign, f.acquire("job", "second"))
	})
}

func TestErrorReplyKeepsTheConnection(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		f.server.Fill()
		a := requireVote(t, node.VoteError, f.acquire("job", "ours"))
		assert.ErrorContains(t, a.Err, "MISCONF")
		assert.NotErrorIs(t, a.Err, node.ErrConfig)
		f.server.Free()
		requireVote(t, node.VoteYes, f.acquire("job", "ours"))
		assert.EqualValues(t, 1, f.dials.Load())
	})
}

func TestRefusedDialsBackOffUntilTheServerReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.server.Down()
		for range 1000 {
			a := requireVote(t, node.VoteNotSent, f.acquire("job", "ours"))
			require.ErrorIs(t, a.Err, syscall.ECONNREFUSED)
			time.Sleep(10 * time.Millisecond)
		}
		// The backoff doubles six times, and then lasts 0.5 to 1.5 s.
		assert.LessOrEqual(t, f.dials.Load(), int64(6+20))
		f.server.Up()
		time.Sleep(1500 * time.Millisecond)
		requireVote(t, node.VoteYes, f.acquire("job", "ours"))
	})
}

func TestSecondDialStartsWhenTheFirstHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dialed atomic.Bool
		f := newFixture(t, func(o *redis.Options) {
			dial := o.Dialer
			o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
				if !dialed.Swap(true) {
					<-ctx.Done()
				}
				return dial(ctx, network, addr)
			}
		})
		start := time.Now()
		require.NoError(t, f.Connect(t.Context()))
		assert.Equal(t, time.Second, time.Since(start))
	})
}

func TestConnectTimesOutOnAnUnresponsiveServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.Hang()
		start := time.Now()
		require.ErrorContains(t, f.Connect(t.Context()), "connect timeout")
		assert.Equal(t, connectTimeout, time.Since(start))
	})
}

func TestConnectReturnsTheErrorOfOnConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused by the hook")
		f := newFixture(t, func(o *redis.Options) {
			o.OnConnect = func(context.Context, *redis.Conn) error { return refused }
		})
		require.ErrorIs(t, f.Connect(t.Context()), refused)
		assert.False(t, f.Ready())
	})
}

func TestUnsolicitedReplyAtTheEndOfTheHandshakeFailsTheDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(o *redis.Options) {
			o.Dialer = func(context.Context, string, string) (net.Conn, error) {
				_, conn := newPeer(stubConfig{afterHandshake: replyOK})
				return conn, nil
			}
		})
		require.ErrorContains(t, f.Connect(t.Context()), "unexpected reply")
	})
}

// Client.Connect ends the context at a quorum, possibly before the remaining nodes' goroutines run.
func TestConnectDialsAlthoughItsContextHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, f.Connect(ctx), context.Canceled)
		time.Sleep(time.Second)
		assert.True(t, f.Ready())
	})
}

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
