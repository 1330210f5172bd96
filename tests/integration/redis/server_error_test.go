package redis_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// These tests cover the error replies of unhealthy or misconfigured servers.

// says checks that err contains a result for m whose error includes word.
func says(t *testing.T, err error, m master, word string) {
	t.Helper()
	n := result(t, err, m)
	require.Error(t, n.Err, "%v", err)
	require.Contains(t, n.Err.Error(), word, "%v", err)
}

func TestEvictedKeysAreALoss(t *testing.T) {
	t.Parallel()
	onLayers(t, testEviction, functional)
}

func TestSoakEvictedKeysAreALoss(t *testing.T) {
	soak.Only(t)
	onLayers(t, testEviction, realTime)
}

func testEviction(t *testing.T, l layer) {
	for _, how := range []string{"Extend", "Release", "keep-alive"} {
		masters := l.start(t, 3)
		nodes := options(masters)
		for _, n := range nodes {
			n.Protocol = 2 // with tracking, the holder would notice each eviction by itself
		}
		client := newClient(t, nodes, patient())
		warm(t, client, "", masters...)
		lock := acquire(t, client, "job", time.Minute)
		ctx, cancel := lock.Context(context.Background())
		defer cancel()
		for _, m := range masters {
			eventually(t, bound, "all nodes hold it", func() bool { return get(m, "job") != "" })
		}
		for _, m := range masters[:2] {
			m.Do("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
			m.Do("CONFIG", "SET", "maxmemory", 1)
			eventually(t, bound, "the key is evicted", func() bool { return get(m, "job") == "" })
			m.Do("CONFIG", "SET", "maxmemory", 0)
		}
		switch how {
		case "Extend":
			require.ErrorIs(t, lock.Extend(context.Background(), time.Minute), redlock.ErrLost)
			require.ErrorIs(t, lock.Err(), redlock.ErrLost)
		case "Release":
			require.ErrorIs(t, lock.Release(context.Background()), redlock.ErrLost)
		case "keep-alive":
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 50 * time.Millisecond}))
			l.within(100*time.Millisecond, "to learn of the loss", func() { <-ctx.Done() })
			require.ErrorIs(t, context.Cause(ctx), redlock.ErrLost)
			require.Zero(t, lock.Remaining())
		}
		_ = lock.Release(context.Background())
		eventuallyClean(t, masters, bound)
	}
}

func TestFullServersTakeNoLockButExtendAndReleaseOne(t *testing.T) {
	t.Parallel()
	process.Need(t)
	masters := startServers(t, 3, process.Config{})
	client := connected(t, masters, patient())
	other := connected(t, masters, patient())
	fill := func(m master, full bool) {
		limit := 0
		if full {
			limit = 1
		}
		m.Do("CONFIG", "SET", "maxmemory", limit)
	}
	for full := range 4 {
		lock := acquire(t, client, "job", time.Minute)
		eventually(t, bound, "all nodes hold it", func() bool { return holders(masters, lock) == 3 })
		for _, m := range masters[:full] {
			fill(m, true)
		}
		require.NoError(t, lock.Extend(context.Background(), 2*time.Minute), "%d full", full)
		_, err := other.TryAcquire(context.Background(), "job", time.Minute)
		require.Error(t, err)
		require.NoError(t, lock.Release(context.Background()), "%d full", full)

		lock, err = client.TryAcquire(context.Background(), "another", time.Minute)
		if full < 2 {
			require.NoError(t, err)
			require.NoError(t, lock.Release(context.Background()))
		} else {
			require.ErrorIs(t, err, redlock.ErrNoQuorum)
			require.NotErrorIs(t, err, redlock.ErrHeld)
			require.GreaterOrEqual(t, strings.Count(err.Error(), "OOM"), 2, "%v", err)
		}
		for _, m := range masters {
			fill(m, false)
		}
		eventuallyClean(t, masters, bound)
	}
}

func TestServersThatCannotSaveAreNamed(t *testing.T) {
	t.Parallel()
	onLayers(t, testFailedSave, functional)
}

func TestSoakServersThatCannotSaveAreNamed(t *testing.T) {
	soak.Only(t)
	onLayers(t, testFailedSave, realTime)
}

func testFailedSave(t *testing.T, l layer) {
	masters := startServers(t, 3, process.Config{Args: []string{"--enable-protected-configs", "yes"}})
	client := connected(t, masters, patient())
	ttl := l.timeout(4 * time.Second)
	manual, kept := acquire(t, client, "manual", time.Minute), acquire(l.timing, client, "kept", ttl)
	require.NoError(t, kept.KeepAlive(redlock.KeepAliveOptions{}))
	eventually(t, bound, "all nodes hold it", func() bool { return holders(masters, manual) == 3 })
	for _, m := range masters[:2] {
		m.Do("CONFIG", "SET", "save", "3600 1")
		m.Do("CONFIG", "SET", "dir", "/proc/self")
		m.Do("BGSAVE")
		eventually(t, bound, "saving has failed", func() bool {
			return strings.Contains(m.Do("INFO", "persistence").(string), "rdb_last_bgsave_status:err")
		})
	}
	named := func(err error) {
		t.Helper()
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.NotErrorIs(t, err, redlock.ErrHeld)
		require.NotErrorIs(t, err, redlock.ErrLost)
		says(t, err, masters[0], "MISCONF")
		says(t, err, masters[1], "MISCONF")
	}
	_, err := client.TryAcquire(context.Background(), "new", time.Minute)
	named(err)
	named(manual.Extend(context.Background(), 2*time.Minute))
	require.NoError(t, manual.Err(), "a failed extension leaves the lock as it was")
	named(manual.Release(context.Background()))
	for _, m := range masters[:2] {
		require.Equal(t, manual.Token(), get(m, "manual")[:40])
	}
	if l.timed {
		l.within(ttl, "keep-alive to give up", func() { <-kept.Done() })
		require.ErrorIs(t, kept.Err(), redlock.ErrLost)
		require.ErrorContains(l.timing, kept.Err(), "MISCONF")
	}

	for _, m := range masters[:2] { // fix two of the servers, as an operator would
		m.Do("CONFIG", "SET", "save", "")
	}
	require.NoError(t, manual.Release(context.Background()), "calling again tries again")
	if !l.timed {
		require.NoError(t, kept.Release(context.Background()), "its TTL outlasts the failure")
	}
	eventuallyClean(t, masters, bound)
}

func TestFlushedScriptsFailNoCall(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		client := connected(t, masters, patient())
		for forgetful := 1; forgetful <= len(masters); forgetful++ {
			flush := func() {
				for _, m := range masters[:forgetful] {
					m.Do("SCRIPT", "FLUSH")
				}
			}
			for range 5 {
				flush()
				lock := acquire(t, client, "job", time.Minute)
				flush()
				l.within(nodeTimeout, "extend", func() { require.NoError(t, lock.Extend(context.Background(), time.Minute)) })
				flush()
				// This attempt fails, and runs the rollback script.
				_, err := client.TryAcquire(context.Background(), "job", time.Minute)
				require.ErrorIs(t, err, redlock.ErrHeld)
				flush()
				l.within(nodeTimeout, "release", func() { require.NoError(t, lock.Release(context.Background())) })
			}
		}
		eventuallyClean(t, masters, bound)
	})
}

func TestRestartedServersFailNoCall(t *testing.T) {
	t.Parallel()
	process.Need(t)
	masters := durable(t, 3)
	client := connected(t, masters, patient())
	restart := func() {
		for _, m := range masters {
			m.Down()
			m.Up()
		}
	}
	for range 3 {
		warm(t, client, "", masters...)
		lock := acquire(t, client, "job", time.Minute)
		eventually(t, bound, "all nodes hold it", func() bool { return holders(masters, lock) == 3 })
		restart()
		require.NoError(t, lock.Extend(context.Background(), time.Minute))
		restart()
		require.NoError(t, lock.Release(context.Background()))
		restart()
	}
	eventuallyClean(t, masters, bound)
}

// After a failover, the master's host name resolves to a new server. The old server becomes a
// replica, which accepts connections but refuses writes.
func TestNameThatMovesIsFollowedWithoutARestart(t *testing.T) {
	t.Parallel()
	process.Need(t)
	masters := startServers(t, 4, process.Config{})
	old, second, third, promoted := masters[0], masters[1], masters[2], masters[3]
	opts := options(masters[:3])
	target := make(chan string, 1)
	target <- old.String()
	opts[0].Dialer = func(ctx context.Context, network, _ string) (net.Conn, error) {
		addr := <-target
		target <- addr
		return (&net.Dialer{}).DialContext(ctx, network, addr)
	}
	client := newClient(t, opts, patient())
	warm(t, client, "", masters[:3]...)

	host, port, err := net.SplitHostPort(promoted.String())
	require.NoError(t, err)
	old.Do("REPLICAOF", host, port)
	lock := acquire(t, client, "job", time.Minute) // the other two nodes form the quorum
	require.NoError(t, lock.Extend(context.Background(), time.Minute))
	require.NoError(t, lock.Release(context.Background()))
	second.Down()
	_, err = client.TryAcquire(context.Background(), "job", time.Minute)
	require.ErrorIs(t, err, redlock.ErrNoQuorum)
	says(t, err, old, "READONLY")

	<-target
	target <- promoted.String()
	eventually(t, bound, "the new server is asked", func() bool {
		lock, err := client.TryAcquire(context.Background(), "job", time.Minute)
		if err != nil {
			return false
		}
		require.Equal(t, lock.Token(), get(promoted, "job")[:40])
		require.NoError(t, lock.Release(context.Background()))
		return true
	})
	second.Up()
	eventuallyClean(t, []master{second, third, promoted}, bound)
}

func TestAuthenticationAndProtocolFailuresAreNodeErrors(t *testing.T) {
	t.Parallel()
	onLayers(t, testHandshakeFailures, functional)
}

func TestSoakAuthenticationAndProtocolFailuresAreNodeErrors(t *testing.T) {
	soak.Only(t)
	onLayers(t, testHandshakeFailures, realTime)
}

func testHandshakeFailures(t *testing.T, l layer) {
	authority, err := process.NewAuthority(t.TempDir())
	require.NoError(t, err)
	closed, open := startServers(t, 1, process.Config{Args: []string{"--requirepass", "sesame"}})[0], l.start(t, 2)
	old := startServers(t, 1, process.Config{Args: []string{"--rename-command", "HELLO", ""}})[0]
	secure := startServers(t, 1, process.Config{TLS: authority})[0].Process.SecureAddr()
	plain := l.start(t, 1)[0]
	for _, c := range []struct {
		what string
		bad  redis.Options
		want string // expected text in the node's error; "" if no specific error is expected
	}{
		{"wrong password", redis.Options{Addr: closed.String(), Password: "nonsense"}, "WRONGPASS"},
		{"wrong user", redis.Options{Addr: closed.String(), Username: "nobody", Password: "sesame"}, "WRONGPASS"},
		{"no password", redis.Options{Addr: closed.String()}, "NOAUTH"},
		{"right password", redis.Options{Addr: closed.String(), Password: "sesame"}, ""},
		{"a server that does not know HELLO", redis.Options{Addr: old.String()}, ""},
		{"TLS addressed in clear", redis.Options{Addr: secure}, "connecting"},
		{"clear addressed with TLS", redis.Options{Addr: plain.String(), TLSConfig: authority.Client()}, ""},
		{"unknown authority", redis.Options{Addr: secure, TLSConfig: &tls.Config{MinVersion: tls.VersionTLS12}}, "certificate"},
		{"no such database", redis.Options{Addr: plain.String(), DB: 99}, "DB index"},
	} {
		for _, resp := range []int{2, 3} {
			l.subtest(t, fmt.Sprintf("%s, RESP%d", c.what, resp), func(t *testing.T, l layer) {
				bad := c.bad
				opts := append(options(open), &bad)
				for _, o := range opts {
					o.Protocol = resp
				}
				name := "job " + t.Name()
				client := newClient(t, opts, l.quick())
				l.within(500*time.Millisecond+nodeTimeout, "the first acquisition", func() {
					lock := acquire(l.timing, client, name, time.Minute)
					require.NoError(l.timing, lock.Release(context.Background()))
				})
				// With the faulty node as the only node, its error decides the call.
				patient := l.quick()
				patient.ConnectTimeout = l.timeout(3 * time.Second) // includes the probes for TLS
				alone := newClient(t, []*redis.Options{&bad}, patient)
				var err error
				l.within(patient.ConnectTimeout+2*nodeTimeout, "to fail", func() {
					var lock *redlock.Lock
					lock, err = alone.TryAcquire(context.Background(), name+" alone", time.Minute)
					if err == nil {
						err = lock.Release(context.Background())
					}
				})
				switch {
				case c.want != "":
					require.ErrorIs(t, err, redlock.ErrNoQuorum)
					require.ErrorContains(l.timing, quorumError(t, err).Nodes[0].Err, c.want)
				case c.what == "clear addressed with TLS": // the server waits for the end of a line
					require.ErrorIs(t, err, redlock.ErrNoQuorum)
				default:
					require.NoError(l.timing, err)
				}
			})
		}
	}
}

// If a server refuses the command permanently, Acquire must return the error instead of retrying
// forever, even without a wait limit.
func TestRefusedCommandsEndTheWait(t *testing.T) {
	t.Parallel()
	onLayers(t, testRefusedCommands, functional)
}

func TestSoakRefusedCommandsEndTheWait(t *testing.T) {
	soak.Only(t)
	onLayers(t, testRefusedCommands, realTime)
}

func testRefusedCommands(t *testing.T, l layer) {
	for what, c := range map[string]struct {
		args  []string
		spoil func(m master)
		want  string
	}{
		"no permission":    {nil, func(m master) { m.Do("ACL", "SETUSER", "default", "-set") }, "NOPERM"},
		"another type":     {nil, func(m master) { m.Do("RPUSH", "job", "x") }, "WRONGTYPE"},
		"no such command":  {[]string{"--rename-command", "SET", ""}, func(master) {}, "unknown command"},
		"another's prefix": {nil, func(m master) { m.Do("ACL", "SETUSER", "default", "resetkeys", "~theirs:*") }, "NOPERM"},
		"wrong password":   {nil, nil, "WRONGPASS"},
		"not in a script": {nil, func(m master) { // the denied GET is in the script that identifies the holder
			m.Do("SET", "job", "theirs")
			m.Do("ACL", "SETUSER", "default", "-get")
		}, "script"},
	} {
		l.subtest(t, what, func(t *testing.T, l layer) {
			if c.spoil == nil {
				c.args = []string{"--requirepass", "sesame"}
				c.spoil = func(master) {}
			}
			masters := startServers(t, 3, process.Config{Args: c.args})
			opts := options(masters)
			for i, m := range masters {
				c.spoil(m)
				if what == "wrong password" {
					opts[i].Password = "nonsense"
				}
			}
			client := newClient(t, opts, l.quick())
			l.within(time.Second, "to say so", func() {
				ctx, cancel := context.WithTimeout(context.Background(), bound)
				defer cancel()
				lock, err := client.Acquire(ctx, "job", time.Minute)
				require.Nil(t, lock)
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
				require.NotErrorIs(t, err, context.DeadlineExceeded, "it waited for nothing")
				require.NotErrorIs(t, err, redlock.ErrHeld)
				assert.ErrorContains(t, err, c.want)
			})
			if what == "another type" {
				for _, m := range masters {
					require.Equal(t, "list", m.Do("TYPE", "job"), "it is not ours to delete")
				}
			}
		})
	}
}
