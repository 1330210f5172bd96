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
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/wait"
)

// A sentinelGroup is a client whose only node dials like a failover client. Its former master keeps
// accepting writes, as after SENTINEL FAILOVER.
type sentinelGroup struct {
	client          *redlock.Client
	network         *network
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

func newSentinelGroup(t *testing.T, opts *redlock.Options) *sentinelGroup {
	servers, stop := embedded.Start(2)
	t.Cleanup(stop)
	g := &sentinelGroup{network: newNetwork(t, servers, 0, 0), master: directClient(servers[0]), replica: directClient(servers[1])}

	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		if err := wait.For(ctx, ms); err != nil { // a lookup takes longer than a command
			return nil, err
		}
		server := 0
		if g.switched.Load() {
			server = 1
		}
		conn, err := g.network.dial(ctx, server)
		return addressedConn{conn, servers[server].Addr()}, err
	}
	client, err := redlock.New([]*redis.Options{{Addr: "FailoverClient", Dialer: dial}}, opts)
	require.NoError(t, err)
	g.client = client

	t.Cleanup(func() {
		_ = g.client.Close() // the test may have closed it
		assert.NoError(t, g.master.Close())
		assert.NoError(t, g.replica.Close())
	})
	return g
}

// replicate copies the master's keys to the replica, which misses all later writes.
func (g *sentinelGroup) replicate(t *testing.T) {
	for _, key := range g.network.servers[0].Keys() {
		value := g.master.Get(t.Context(), key).Val()
		left := g.master.PTTL(t.Context(), key).Val()
		require.NoError(t, g.replica.Set(t.Context(), key, value, left).Err())
	}
}

// failOverAfterExtending switches to a replica that has missed the extension of locks to an hour.
func (g *sentinelGroup) failOverAfterExtending(t *testing.T, locks ...*redlock.Lock) {
	g.replicate(t)
	for _, lock := range locks {
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
	}
	g.switched.Store(true)
}

// refuse answers all lock commands with reply for d. It returns the number of lock commands from now on.
func (g *sentinelGroup) refuse(reply string, d time.Duration) *atomic.Int64 {
	var commands atomic.Int64
	end := time.Now().Add(d)
	g.network.setFault(func(p packet) fate {
		if !p.isLockCommand() {
			return fate{}
		}
		commands.Add(1)
		if time.Now().Before(end) {
			return fate{reply: reply}
		}
		return fate{}
	})
	return &commands
}

// requireConfirmed checks that lock is held, and that the replica's key outlasts it.
func (g *sentinelGroup) requireConfirmed(t *testing.T, lock *redlock.Lock) {
	t.Helper()
	require.NoError(t, lock.Err())
	require.Greater(t, g.replica.PTTL(t.Context(), lock.Name()).Val(), lock.Remaining())
}

func TestAKeptAliveLockSurvivesAPlannedFailover(t *testing.T) {
	for _, ttl := range []time.Duration{time.Second, 2 * time.Second, 3 * time.Second, 5 * time.Second, 8 * time.Second} {
		for phase := range time.Duration(7) {
			t.Run(fmt.Sprintf("TTL %v, phase %d", ttl, phase), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g := newSentinelGroup(t, nil)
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
		g := newSentinelGroup(t, nil)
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
		g := newSentinelGroup(t, nil)
		lock := mustAcquire(t, g.client, time.Minute)
		g.switched.Store(true)

		time.Sleep(3 * time.Second)
		assert.ErrorIs(t, lock.Err(), redlock.ErrLost)
	})
}

func TestAConfirmationOutlastsANewMasterThatRefusesWrites(t *testing.T) {
	for name, opts := range map[string]*redlock.Options{
		"default options":    nil,
		"NodeTimeout is set": {NodeTimeout: nodeTimeout},
		"no retries":         {RetryFor: -1},
	} {
		for _, reply := range []string{noReplicasReply, "OOM command not allowed"} {
			t.Run(name+", "+reply, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g := newSentinelGroup(t, opts)
					lock := mustAcquire(t, g.client, 15*time.Second)
					g.failOverAfterExtending(t, lock)
					validity := lock.Remaining()

					g.refuse(reply, 13*time.Second)
					time.Sleep(time.Minute)
					g.requireConfirmed(t, lock)
					assert.Equal(t, validity-time.Minute, lock.Remaining())
				})
			})
		}
	}
}

func TestAConfirmationAllowsForTheDriftOfTheNewMaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSentinelGroup(t, nil)
		g.network.servers[1].Clock().SetRate(1.009)
		lock := mustAcquire(t, g.client, 15*time.Second)
		g.failOverAfterExtending(t, lock)

		time.Sleep(lock.Remaining())
		assert.Contains(t, g.replica.Get(t.Context(), lockName).Val(), lock.Token())
	})
}

func TestLocksShareTheWaitForANewMasterThatRefusesCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSentinelGroup(t, nil)
		var locks []*redlock.Lock
		for _, name := range numberedNames(300) {
			lock, err := g.client.TryAcquire(t.Context(), name, time.Minute)
			require.NoError(t, err)
			locks = append(locks, lock)
		}
		g.failOverAfterExtending(t, locks...)
		commands := g.refuse(noReplicasReply, 15*time.Second)
		for _, switched := range []bool{false, true} {
			time.Sleep(3 * time.Second)
			g.switched.Store(switched)
		}

		time.Sleep(5 * time.Second)
		commands.Store(0)
		time.Sleep(3 * time.Second)
		assert.LessOrEqual(t, commands.Load(), int64(3*25), "at most one read every 40 ms, for all locks")

		time.Sleep(3 * time.Second)
		for _, lock := range locks {
			g.requireConfirmed(t, lock)
		}
		commands.Store(0)
		time.Sleep(time.Minute)
		assert.Zero(t, commands.Load())
	})
}

func TestAConfirmationEndsWithItsLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSentinelGroup(t, nil)
		lock := mustAcquire(t, g.client, 5*time.Second)
		g.failOverAfterExtending(t, lock)
		commands := g.refuse(noReplicasReply, 10*time.Second) // beyond the expiry of the replica's key

		time.Sleep(12 * time.Second)
		assert.ErrorIs(t, lock.Err(), redlock.ErrLost)
		commands.Store(0)
		time.Sleep(time.Minute)
		assert.Zero(t, commands.Load())
	})
}

func TestAConfirmationContinuesWhileShutdownWaitsForTheHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSentinelGroup(t, nil)
		shutdown := make(chan error, 1)
		_ = g.client.Do(t.Context(), lockName, 15*time.Second, func(_ context.Context, lock *redlock.Lock) error {
			g.failOverAfterExtending(t, lock)
			g.refuse(noReplicasReply, 10*time.Second)
			go func() { shutdown <- g.client.Shutdown(t.Context()) }()

			time.Sleep(20 * time.Second)
			g.requireConfirmed(t, lock)
			return nil
		})
		assert.NoError(t, <-shutdown)
	})
}

func TestShutdownDoesNotWaitForAConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSentinelGroup(t, nil)
		g.failOverAfterExtending(t, mustAcquire(t, g.client, time.Minute))
		commands := g.refuse(noReplicasReply, time.Hour)
		time.Sleep(10 * time.Second)
		require.Positive(t, commands.Load())

		assert.Zero(t, durationOf(func() { assert.ErrorAs(t, g.client.Shutdown(t.Context()), new(*redlock.LeftError)) }))
	})
}
