//go:build go1.25

package tests

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/embedded"
	"github.com/quorumlock/redlock/internal/wait"
)

// A sentinelGroup is a client whose only node dials like a failover client. Its former master keeps
// accepting writes, as after SENTINEL FAILOVER.
type sentinelGroup struct {
	client          *redlock.Client
	master, replica *redis.Client
	switched        atomic.Bool // the Sentinel names the replica
}

// An addressedConn is a connection that knows its server's address.
type addressedConn struct {
	net.Conn
	addr string
}

func (c addressedConn) RemoteAddr() net.Addr { return &net.UnixAddr{Name: c.addr} }

// directClient returns a client whose commands take no fake time. With RESP3 on Windows, go-redis
// would wait for push messages around every command.
func directClient(server *embedded.Node) *redis.Client {
	options := server.Options()
	options.Protocol = 2
	return redis.NewClient(options)
}

func newSentinelGroup(t *testing.T) *sentinelGroup {
	servers, stop := embedded.Start(2)
	t.Cleanup(stop)
	g := &sentinelGroup{master: directClient(servers[0]), replica: directClient(servers[1])}

	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		if err := wait.For(ctx, ms); err != nil { // a lookup takes longer than a command
			return nil, err
		}
		server := servers[0]
		if g.switched.Load() {
			server = servers[1]
		}
		conn, err := server.Dial(ctx)
		return addressedConn{conn, server.Addr()}, err
	}
	client, err := redlock.New([]*redis.Options{{Addr: "FailoverClient", Dialer: dial}}, nil)
	require.NoError(t, err)
	g.client = client

	t.Cleanup(func() {
		assert.NoError(t, g.client.Close())
		assert.NoError(t, g.master.Close())
		assert.NoError(t, g.replica.Close())
	})
	return g
}

// replicate copies the key of lockName to the replica, which misses all later writes.
func (g *sentinelGroup) replicate(t *testing.T) {
	value := g.master.Get(t.Context(), lockName).Val()
	left := g.master.PTTL(t.Context(), lockName).Val()
	require.NoError(t, g.replica.Set(t.Context(), lockName, value, left).Err())
}

func TestAKeptAliveLockSurvivesAPlannedFailover(t *testing.T) {
	for _, ttl := range []time.Duration{time.Second, 2 * time.Second, 3 * time.Second, 5 * time.Second, 8 * time.Second} {
		for phase := range time.Duration(7) {
			t.Run(fmt.Sprintf("TTL %v, phase %d", ttl, phase), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g := newSentinelGroup(t)
					lock := mustAcquire(t, g.client, ttl)
					require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))

					time.Sleep(ttl * phase / 7)
					g.replicate(t)
					time.Sleep(ttl / 4)
					g.switched.Store(true)

					time.Sleep(2 * ttl)
					require.NoError(t, lock.Err())
					assert.Contains(t, g.replica.Get(t.Context(), lockName).Val(), lock.Token())
				})
			})
		}
	}
}

func TestAnExtensionOnAFormerMasterReachesItsSuccessorWithoutProlongingTheLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSentinelGroup(t)
		lock := mustAcquire(t, g.client, 3*time.Second)
		g.replicate(t)
		require.NoError(t, lock.Extend(t.Context(), time.Minute))
		validity := lock.Remaining()

		time.AfterFunc(time.Second, func() { g.switched.Store(true) })
		time.Sleep(10 * time.Second)
		assert.Equal(t, validity-10*time.Second, lock.Remaining())
		assert.GreaterOrEqual(t, g.replica.PTTL(t.Context(), lockName).Val(), lock.Remaining())
	})
}

func TestALockEndsWhenTheClientFindsANewMasterWithoutItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSentinelGroup(t)
		lock := mustAcquire(t, g.client, time.Minute)
		g.switched.Store(true)

		time.Sleep(3 * time.Second)
		assert.ErrorIs(t, lock.Err(), redlock.ErrLost)
	})
}
