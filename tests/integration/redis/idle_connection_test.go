package redis_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// These tests cover connections that stay idle for a long time, as between the runs of a periodic
// job.

// silence exceeds the idle time after which the client checks a connection with a PING.
const silence = 600 * time.Millisecond

// bare hides the socket behind a plain net.Conn, as a custom dialer's wrapper does, so the client
// cannot peek at it.
type bare struct{ net.Conn }

// A connKind is a kind of connection.
type connKind struct {
	name string
	tls  bool
	bare bool
}

var connKinds = []connKind{{"socket", false, false}, {"wrapped", false, true}, {"TLS", true, false}, {"wrapped TLS", true, true}}

// connect returns three servers, a proxy for each, and options that connect through the proxies.
// The proxies do not terminate TLS, so their faults also affect the TLS handshake.
func (w connKind) connect(t *testing.T, l layer) ([]master, []*proxy.Proxy, []*redis.Options) {
	const n = 3
	t.Helper()
	masters, proxies, opts := make([]master, n), make([]*proxy.Proxy, n), make([]*redis.Options, n)
	for i := range n {
		m, server := w.start(t, l)
		p, o := l.startProxy(t, server)
		if w.bare || l.fake {
			w.setDialer(o)
		}
		masters[i], proxies[i], opts[i] = m, p, o
	}
	return masters, proxies, opts
}

// startProxy returns a proxy for the server and options that connect through it. Clients
// connect in memory in fake time, and over TCP otherwise.
func (l layer) startProxy(t *testing.T, server *redis.Options) (*proxy.Proxy, *redis.Options) {
	t.Helper()
	if l.fake {
		o := dialing(t, server.Dialer) // separately started embedded nodes have the same address
		o.TLSConfig = server.TLSConfig
		return addProxy(t, o), o
	}
	p, err := proxy.Start(server.Addr, 1)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, p.Close()) })
	return p, &redis.Options{Addr: p.Addr(), TLSConfig: server.TLSConfig}
}

// start starts a server, with TLS if w requires it.
func (w connKind) start(t *testing.T, l layer) (master, *redis.Options) {
	t.Helper()
	if w.tls && !l.fake {
		return onTLS(t)
	}
	m := l.start(t, 1)[0]
	if !w.tls {
		return m, m.Options()
	}
	authority, err := process.NewAuthority(t.TempDir())
	require.NoError(t, err)
	o := l.endpoint(t, func(c net.Conn) { lead(tls.Server(c, authority.Server()), m.Options()) })
	o.TLSConfig = authority.Client()
	return m, o
}

// setDialer gives o a custom dialer that does the wrapping and the TLS itself.
func (w connKind) setDialer(o *redis.Options) {
	dial, config := dialerOf(o), o.TLSConfig.Clone()
	if w.tls {
		config.ServerName = "127.0.0.1"
	}
	o.TLSConfig = nil
	o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		if w.bare {
			c = bare{c}
		}
		if w.tls {
			c = tls.Client(c, config)
		}
		return c, nil
	}
}

// onEachConnKind runs the test with each kind of connection on each of the layers.
func onEachConnKind(t *testing.T, test func(*testing.T, layer, connKind), layers ...layer) {
	for _, l := range layers {
		for _, w := range connKinds {
			l.subtest(t, l.name+"/"+w.name, func(t *testing.T, l layer) { test(t, l, w) })
		}
	}
}

// quiet returns options with which an idle connection is pinged after half a second
// instead of five.
func (l layer) quiet() *redlock.Options {
	return &redlock.Options{NodeTimeout: l.timeout(nodeTimeout), ConnectTimeout: l.timeout(3 * time.Second), TCPKeepAlive: 3 * time.Second}
}

// The first call after an outage must try the nodes again, instead of returning a cached error.
func TestTheFirstCallAfterAnOutageFindsTheNodesThatAreBack(t *testing.T) {
	t.Parallel()
	process.Need(t)
	type step struct {
		name  string
		first func(t *testing.T, client *redlock.Client, lock *redlock.Lock)
	}
	for _, s := range []step{
		{"acquire", func(t *testing.T, client *redlock.Client, _ *redlock.Lock) {
			_, err := client.TryAcquire(context.Background(), "job", time.Minute)
			require.NoError(t, err)
		}},
		{"extend", func(t *testing.T, _ *redlock.Client, lock *redlock.Lock) {
			require.NoError(t, lock.Extend(context.Background(), time.Hour))
		}},
		{"release", func(t *testing.T, _ *redlock.Client, lock *redlock.Lock) {
			require.NoError(t, lock.Release(context.Background()))
		}},
		{"connect", func(t *testing.T, client *redlock.Client, _ *redlock.Lock) {
			require.NoError(t, client.Connect(context.Background()))
		}},
	} {
		for back, pause := range map[string]time.Duration{"just back": 0, "back for long": 2 * time.Second} {
			for _, dead := range []int{0, 1} {
				t.Run(fmt.Sprintf("%s, %s, %d dead", s.name, back, dead), func(t *testing.T) {
					t.Parallel()
					masters := durable(t, 3)
					client := connected(t, masters, functional.quiet())
					lock := acquire(t, client, "before", time.Hour)
					eventually(t, bound, "all nodes hold it", func() bool { return holders(masters, lock) == 3 })
					for _, m := range masters {
						m.Down()
					}
					for range 5 { // let the backoff grow
						_, err := client.TryAcquire(context.Background(), "job", time.Minute)
						require.ErrorIs(t, err, redlock.ErrNoQuorum)
						require.ErrorContains(t, err, "refused")
					}
					for _, m := range masters[dead:] {
						m.Up()
					}
					time.Sleep(pause)
					s.first(t, client, lock)
				})
			}
		}
	}
}

// A NAT or load balancer drops the idle connections silently. The next calls must still succeed.
func TestCallsSucceedAfterIdleConnectionsAreSilentlyDropped(t *testing.T) {
	t.Parallel()
	onEachConnKind(t, testForgottenConnections, fakeTime)
}

func TestSoakCallsSucceedAfterIdleConnectionsAreSilentlyDropped(t *testing.T) {
	soak.Only(t)
	onEachConnKind(t, testForgottenConnections, realTime)
}

func testForgottenConnections(t *testing.T, l layer, w connKind) {
	masters, proxies, opts := w.connect(t, l)
	client := newClient(t, opts, l.quiet())
	warm(t, client, "", masters...)
	forget := func() {
		time.Sleep(silence) // a holder still uses its connections just after it has replaced them
		for _, p := range proxies {
			p.Silence()
		}
		time.Sleep(silence)
	}
	const limit = 2 * nodeTimeout // one timeout to detect the dead connections, and one for the job
	for range 3 {
		forget()
		l.within(limit, "an hourly job", func() {
			lock := acquire(l.timing, client, "hourly", time.Minute)
			require.NoError(l.timing, lock.Release(context.Background()))
		})
	}
	lock := acquire(l.timing, client, "long", time.Hour)
	for range 2 {
		forget()
		l.within(limit, "an extension", func() { require.NoError(l.timing, lock.Extend(context.Background(), time.Hour)) })
	}
	forget()
	l.within(limit, "its release", func() { require.NoError(l.timing, lock.Release(context.Background())) })
	eventuallyClean(t, masters, bound)
}

func TestAutomaticExtensionsSucceedWhenIdleConnectionsAreDropped(t *testing.T) {
	t.Parallel()
	onEachConnKind(t, func(t *testing.T, l layer, w connKind) {
		masters, proxies, nodes := w.connect(t, l)
		extended := make(chan redlock.ExtendedInfo, 1)
		opts := l.quiet()
		opts.Trace = &redlock.Trace{Extended: func(_ context.Context, i redlock.ExtendedInfo) { extended <- i }}
		client := newClient(t, nodes, opts)
		warm(t, client, "", masters...)
		lock := acquire(t, client, "long", time.Minute)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
		for _, dropped := range []int{3, 3, 2, 1, 3} {
			time.Sleep(10 * time.Second)
			for _, p := range proxies[:dropped] {
				p.Silence()
			}
			extension := <-extended
			require.NoError(t, extension.Err, "%d dropped", dropped)
			assert.Less(t, extension.Elapsed, 2*nodeTimeout, "%d dropped", dropped)
		}

		// An acquisition that starts while an extension is checking the dead connections must not
		// be written to them.
		time.Sleep(10 * time.Second)
		for _, p := range proxies {
			p.Silence()
		}
		time.Sleep(10*time.Second + nodeTimeout/2)
		require.NoError(t, acquire(t, client, "other", time.Minute).Release(t.Context()))
		require.NoError(t, (<-extended).Err)
		require.NoError(t, lock.Release(t.Context()))
		eventuallyClean(t, masters, bound)
	}, fakeTime)
}

// One of three connections is dead. The other two form a quorum, so no call waits for the third.
func TestDroppedConnectionToAMinorityDelaysNoCall(t *testing.T) {
	t.Parallel()
	onEachConnKind(t, testForgottenMinority, fakeTime)
}

func TestSoakDroppedConnectionToAMinorityDelaysNoCall(t *testing.T) {
	soak.Only(t)
	onEachConnKind(t, testForgottenMinority, realTime)
}

func testForgottenMinority(t *testing.T, l layer, w connKind) {
	masters, proxies, opts := w.connect(t, l)
	client := newClient(t, opts, l.quiet())
	warm(t, client, "", masters...)
	proxies[1].Silence()
	time.Sleep(silence)
	l.within(nodeTimeout/4, "a job", func() {
		lock := acquire(l.timing, client, "job", time.Minute)
		require.NoError(l.timing, lock.Release(context.Background()))
	})
	untilCounted(t, client, masters[1])
}

// A PING costs a round trip, so there is none while traffic flows.
func TestOnlyALongIdleConnectionIsPinged(t *testing.T) {
	t.Parallel()
	fakeTime.run(t, func(t *testing.T, l layer) {
		var pings atomic.Int32
		server := l.endpoint(t, func(c net.Conn) {
			say(c, func(command string) string {
				switch command {
				case "PING":
					pings.Add(1)
				case "EVALSHA":
					return ":1"
				}
				return ""
			})
		})
		client := newClient(t, []*redis.Options{server}, l.quiet())
		lockAfter := func(pause time.Duration) {
			time.Sleep(pause)
			require.NoError(t, acquire(t, client, "job", time.Minute).Release(context.Background()))
		}
		for range 10 {
			lockAfter(silence / 6)
		}
		assert.Zero(t, pings.Load())
		lockAfter(silence)
		assert.Equal(t, int32(1), pings.Load())
	})
}

// The servers are healthy but have closed the idle connections, and reconnecting takes several slow
// round trips.
func TestCallsSucceedAfterDistantServersCloseIdleConnections(t *testing.T) {
	t.Parallel()
	onEachConnKind(t, testDistantServersCloseConnections, fakeTime, functional)
}

func TestSoakCallsSucceedAfterDistantServersCloseIdleConnections(t *testing.T) {
	soak.Only(t)
	onEachConnKind(t, testDistantServersCloseConnections, realTime)
}

func testDistantServersCloseConnections(t *testing.T, l layer, w connKind) {
	masters, proxies, opts := w.connect(t, l)
	client := newClient(t, opts, l.quiet())
	warm(t, client, "", masters...)
	for _, p := range proxies {
		p.Add(proxy.Fault{Kind: proxy.Latency, Direction: proxy.ToServer, Min: 2 * nodeTimeout / 5}) // two round trips to connect, and one for a command
	}
	ended := func(look func(m master)) {
		for i, p := range proxies {
			existing := p.Connections().Accepted // a holder replaces them at once
			eventually(t, bound, "the end of the idle connections", func() bool {
				look(masters[i])
				now := p.Connections()
				return now.Accepted-now.Open >= existing
			})
		}
		time.Sleep(50 * time.Millisecond) // let the client's readers see the EOF
	}
	killed := func() { ended(disconnect) } // repeats the kill, because a new connection may be on its way
	timedOut := func() {
		for _, m := range masters {
			m.Do("CONFIG", "SET", "timeout", 1)
		}
		ended(func(master) {})
	}
	closers := []func(){killed}
	if l.timed && !l.fake { // only redis-server has an idle timeout, which can also disconnect a slow client
		closers = append(closers, timedOut)
	}
	for _, closeAll := range closers {
		closeAll()
		lock := acquire(l.timing, client, "job", time.Minute)
		closeAll()
		require.NoError(l.timing, lock.Extend(context.Background(), time.Hour))
		closeAll()
		require.NoError(l.timing, lock.Release(context.Background()))
	}
	eventuallyClean(t, masters, bound)
}

// Every kind of connection is reused after an idle period.
func TestIdleConnectionsAreKept(t *testing.T) {
	t.Parallel()
	onEachConnKind(t, func(t *testing.T, l layer, w connKind) {
		masters, proxies, opts := w.connect(t, l)
		const short = 100 * time.Millisecond // the longer idle periods exceed this node timeout
		client := newClient(t, opts, &redlock.Options{NodeTimeout: l.timeout(short)})
		warm(t, client, "", masters...)
		before := make([]int, len(proxies))
		for i, p := range proxies {
			before[i] = p.Connections().Accepted
		}
		for _, idle := range []time.Duration{0, 2 * time.Millisecond, 30 * time.Millisecond, 3 * short, 3 * short, silence} {
			time.Sleep(idle)
			lock := acquire(t, client, "job", time.Minute)
			time.Sleep(idle)
			require.NoError(t, lock.Extend(context.Background(), time.Minute))
			time.Sleep(idle)
			require.NoError(t, lock.Release(context.Background()))
		}
		for i, p := range proxies {
			assert.Equal(t, before[i], p.Connections().Accepted, "connections to node %d", i)
		}
	}, fakeTime, functional)
}

// A server that has become a replica must not be redialed for every attempt, and must vote again
// soon after its promotion.
func TestReadOnlyServerIsNotDialedForEveryAttempt(t *testing.T) {
	t.Parallel()
	onLayers(t, testReadOnlyServers, functional)
}

func TestSoakReadOnlyServerIsNotDialedForEveryAttempt(t *testing.T) {
	soak.Only(t)
	onLayers(t, testReadOnlyServers, realTime)
}

func testReadOnlyServers(t *testing.T, l layer) {
	masters := l.start(t, 3)
	client := connected(t, masters, l.quiet())
	accepted := func(m master) int {
		_, count, _ := strings.Cut(m.Do("INFO", "stats").(string), "total_connections_received:")
		var n int
		_, err := fmt.Sscanf(count, "%d", &n)
		require.NoError(t, err)
		return n
	}
	before := make([]int, len(masters))
	for i, m := range masters {
		m.Do("REPLICAOF", "127.0.0.1", "1")
		before[i] = accepted(m)
	}
	start := time.Now()
	const tries = 300
	for range tries {
		_, err := client.TryAcquire(context.Background(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.ErrorContains(l.timing, err, "READONLY")
	}
	// The backoff starts at 10 ms or more and doubles up to at least 500 ms, but is reset when a
	// script that writes nothing succeeds. Allow a dial for every tenth try, plus three per second.
	// The allowance includes this test's own connections.
	allowed := tries/10 + 3*int(time.Since(start)/time.Second)
	for i, m := range masters {
		assert.LessOrEqual(t, accepted(m)-before[i], allowed, "connections for %d tries in %v", tries, time.Since(start))
		m.Do("REPLICAOF", "NO", "ONE")
	}
	l.within(recoveryTime, "the promoted servers count", func() {
		ctx, cancel := context.WithTimeout(context.Background(), bound)
		defer cancel()
		_, err := client.Acquire(ctx, "job", time.Minute)
		require.NoError(t, err)
	})
}

// Closing the client must abort a hung TLS handshake, even with the default Dialer of go-redis.
func TestClosedClientLeavesNoHandshake(t *testing.T) {
	t.Parallel()
	onLayers(t, testCloseDuringHandshake, functional)
}

func TestSoakClosedClientLeavesNoHandshake(t *testing.T) {
	soak.Only(t)
	onLayers(t, testCloseDuringHandshake, realTime)
}

func testCloseDuringHandshake(t *testing.T, l layer) {
	held, ended := make(chan struct{}), make(chan struct{})
	var first sync.Once
	addr := accepting(t, func(c net.Conn) {
		first.Do(func() { // later connections probe for plain text, and end by themselves
			close(held)
			_, _ = io.Copy(io.Discard, c)
			close(ended)
		})
	})
	theirs := redis.NewClient(&redis.Options{Addr: addr, DialTimeout: time.Hour, TLSConfig: &tls.Config{MinVersion: tls.VersionTLS12}})
	defer theirs.Close()
	client := newClient(t, []*redis.Options{theirs.Options()}, &redlock.Options{ConnectTimeout: time.Hour})
	go client.Connect(context.Background()) //nolint:errcheck // it fails when the client is closed
	<-held
	start := time.Now()
	require.NoError(t, client.Close())
	select {
	case <-ended:
	case <-time.After(bound):
	}
	assert.Less(l.timing, time.Since(start), l.timeout(2*time.Second), "the handshake ends with the client")
}

// A noDeadlineConn accepts deadlines but ignores them.
type noDeadlineConn struct{ net.Conn }

func (noDeadlineConn) SetDeadline(time.Time) error      { return nil }
func (noDeadlineConn) SetReadDeadline(time.Time) error  { return nil }
func (noDeadlineConn) SetWriteDeadline(time.Time) error { return nil }

// A connection that ignores deadlines and stops replying must not block its node forever.
func TestConnectionsThatIgnoreDeadlinesAreGivenUp(t *testing.T) {
	t.Parallel()
	onLayers(t, testIgnoredDeadlines, fakeTime)
}

func TestSoakConnectionsThatIgnoreDeadlinesAreGivenUp(t *testing.T) {
	soak.Only(t)
	onLayers(t, testIgnoredDeadlines, realTime)
}

func testIgnoredDeadlines(t *testing.T, l layer) {
	_, proxies, opts := connKind{}.connect(t, l)
	for _, o := range opts {
		dial := dialerOf(o)
		o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := dial(ctx, network, addr)
			return noDeadlineConn{c}, err
		}
	}
	client := newClient(t, opts, l.quiet())
	lock := acquire(l.timing, client, "job", time.Minute)
	for _, p := range proxies {
		p.Silence()
	}
	l.within(3*nodeTimeout, "to give up the connections", func() {
		// Extend succeeds if the client has reconnected before sending.
		if err := lock.Extend(context.Background(), time.Minute); err != nil {
			require.ErrorIs(t, err, redlock.ErrNoQuorum)
		}
	})
	eventually(t, bound, "new connections", func() bool { return lock.Extend(context.Background(), time.Minute) == nil })
	require.NoError(l.timing, lock.Release(context.Background()))
}
