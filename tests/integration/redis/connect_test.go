package redis_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// A nodeFailure is a reason why a client cannot use a node.
type nodeFailure struct {
	name string
	node func(t *testing.T) *redis.Options // returns a new node that has this failure
	says string                            // expected text in the node's error; "" for a timeout
}

// password is in the options of every failing node, and must never appear in an error.
const password = "Zq7-open-sesame"

var nodeFailures = []nodeFailure{
	{"blackholed", func(t *testing.T) *redis.Options {
		return dialing(t, func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		})
	}, ""},
	{"refused", func(t *testing.T) *redis.Options {
		return &redis.Options{Addr: fmt.Sprint("127.0.0.1:", sparePort(t))}
	}, "refused"},
	{"unresolvable", func(t *testing.T) *redis.Options {
		return resolvedBy(t, func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("no name server")
		})
	}, "lookup"},
	{"slow to resolve", func(t *testing.T) *redis.Options {
		return resolvedBy(t, func(ctx context.Context, _, _ string) (net.Conn, error) {
			select {
			case <-ctx.Done():
			case <-t.Context().Done(): // a shared lookup outlives its callers
			}
			return nil, context.DeadlineExceeded
		})
	}, ""},
	{"of another password", func(t *testing.T) *redis.Options {
		return startServers(t, 1, process.Config{Args: []string{"--requirepass", "another"}})[0].Options()
	}, "WRONGPASS"},
	{"without such a user", func(t *testing.T) *redis.Options {
		o := startServers(t, 1, process.Config{})[0].Options()
		o.Username = "nobody"
		return o
	}, "WRONGPASS"},
	{"for users without rights", func(t *testing.T) *redis.Options {
		o := startServers(t, 1, process.Config{Args: []string{"--user", "guest", "on", ">" + password, "~*", "-@all"}})[0].Options()
		o.Username = "guest"
		return o
	}, "NOPERM"},
	{"half-open", func(t *testing.T) *redis.Options {
		return &redis.Options{Addr: accepting(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })}
	}, ""},
	{"hanging up", func(t *testing.T) *redis.Options {
		return &redis.Options{Addr: accepting(t, func(net.Conn) {})}
	}, "connecting"},
	{"no Redis", func(t *testing.T) *redis.Options {
		return &redis.Options{Addr: accepting(t, func(c net.Conn) {
			_, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n")
			_, _ = io.Copy(io.Discard, c)
		})}
	}, "connecting"},
	{"TLS addressed in clear", func(t *testing.T) *redis.Options {
		_, o := onTLS(t)
		o.TLSConfig = nil
		return o
	}, "speaks TLS"},
	// Such a server usually waits forever for the end of a line, so the client probes it without
	// TLS.
	{"clear addressed with TLS", func(t *testing.T) *redis.Options {
		o := startServers(t, 1, process.Config{})[0].Options()
		o.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12}
		return o
	}, "does not speak TLS"},
}

// dialing returns options for a node with the given dialer.
func dialing(t *testing.T, dial func(ctx context.Context, network, addr string) (net.Conn, error)) *redis.Options {
	t.Helper()
	return &redis.Options{Addr: "node-" + strings.ToLower(rand.Text()[:6]) + ".invalid:6379", Dialer: dial}
}

// resolvedBy returns options for a node whose DNS lookups use dial.
func resolvedBy(t *testing.T, dial func(ctx context.Context, network, addr string) (net.Conn, error)) *redis.Options {
	t.Helper()
	d := &net.Dialer{Resolver: &net.Resolver{PreferGo: true, Dial: dial}}
	return dialing(t, d.DialContext)
}

// hidden checks that err does not reveal the password in any output format.
func hidden(t *testing.T, err error) {
	t.Helper()
	text := fmt.Sprintf("%v %+v %#v", err, err, err)
	var e *redlock.QuorumError
	if errors.As(err, &e) {
		text += fmt.Sprintf("%v %+v %#v", e.Nodes, e.Nodes, e.Nodes)
	}
	require.NotContains(t, text, password)
	require.NotContains(t, text, fmt.Sprintf("%x", password))
}

// atOnce is the time limit of a call that must not wait for a failing node. Even with slack added,
// it is well below nodeTimeout.
const atOnce = 100 * time.Millisecond

func TestNodeThatCannotBeReachedIsOneFailedVote(t *testing.T) {
	t.Parallel()
	onLayers(t, testOneUnreachableNode, functional)
}

func TestSoakNodeThatCannotBeReachedIsOneFailedVote(t *testing.T) {
	soak.Only(t)
	onLayers(t, testOneUnreachableNode, realTime)
}

func testOneUnreachableNode(t *testing.T, l layer) {
	masters := l.start(t, 5)
	for _, a := range nodeFailures {
		l.subtest(t, a.name, func(t *testing.T, l layer) {
			ill := a.node(t)
			ill.Password = password
			client := newClient(t, append([]*redis.Options{ill}, options(masters[:4])...), l.quick())
			l.within(atOnce, "Connect", func() { require.NoError(l.timing, client.Connect(context.Background())) })
			pair := func(client *redlock.Client, what string) (took time.Duration) {
				name := fmt.Sprint(a.name, rand.Text())
				start := time.Now()
				var lock *redlock.Lock
				l.within(atOnce, what+" acquisition", func() { lock = acquire(l.timing, client, name, time.Minute) })
				l.within(atOnce, what+" extension", func() { require.NoError(l.timing, lock.Extend(context.Background(), 2*time.Minute)) })
				l.within(atOnce, what+" release", func() { require.NoError(l.timing, lock.Release(context.Background())) })
				return time.Since(start)
			}
			pair(client, "the first")

			healthy := newClient(t, options(masters), l.quick())
			require.NoError(l.timing, healthy.Connect(context.Background()))
			rounds := 3
			if l.timed { // enough for a median
				rounds = 30
			}
			var ours, theirs []time.Duration
			for range rounds { // alternate, so that both clients see the same machine load
				ours = append(ours, pair(client, "a later"))
				theirs = append(theirs, pair(healthy, "a healthy"))
			}
			time.Sleep(nodeTimeout) // let the first request to the failing node time out
			for range rounds {
				ours = append(ours, pair(client, "a late"))
				theirs = append(theirs, pair(healthy, "a healthy"))
			}
			assert.LessOrEqual(l.timing, median(ours), l.timeout(2*median(theirs)+2*time.Millisecond), "of 4 nodes and an ill one, and of 5")
			if !l.timed { // Shutdown would wait for a silent node to time out
				eventuallyGone(t, masters, a.name+"*", bound)
				return
			}
			require.NoError(t, client.Shutdown(context.Background()), "the last deletes are through")
			require.NoError(t, healthy.Shutdown(context.Background()))
		})
	}
	t.Cleanup(func() { eventuallyClean(t, masters, bound) })
}

func TestErrorNamesEachUnreachableNodeAndItsCause(t *testing.T) {
	t.Parallel()
	onLayers(t, testUnreachableMajority, functional)
}

func TestSoakErrorNamesEachUnreachableNodeAndItsCause(t *testing.T) {
	soak.Only(t)
	onLayers(t, testUnreachableMajority, realTime)
}

func testUnreachableMajority(t *testing.T, l layer) {
	masters := l.start(t, 2)
	for _, a := range nodeFailures {
		// A silent node needs a timeout, and the client's probe for TLS has a fixed 100 ms.
		if !l.timed && (a.says == "" || a.says == "speaks TLS") {
			continue
		}
		l.subtest(t, a.name, func(t *testing.T, l layer) {
			var nodes []*redis.Options
			for range 3 {
				ill := a.node(t)
				ill.Password = password
				nodes = append(nodes, ill)
			}
			opts := l.quick()
			opts.ConnectTimeout = l.timeout(2 * time.Second) // two connections and a TLS handshake
			client := newClient(t, slices.Concat(nodes, options(masters)), opts)
			named := func(err error) {
				t.Helper()
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
				require.NotErrorIs(t, err, redlock.ErrHeld)
				require.NotErrorIs(t, err, context.DeadlineExceeded, "the caller has no deadline")
				for i, n := range quorumError(t, err).Nodes[:3] {
					require.Equal(t, strings.ToLower(nodes[i].Addr), n.Node)
					require.ErrorContains(l.timing, n.Err, a.says, "%v", err)
					require.Contains(t, err.Error(), n.Node)
				}
				hidden(t, err)
			}
			if a.says == "NOPERM" { // the connection succeeds, and only commands are denied
				require.NoError(l.timing, client.Connect(context.Background()))
			} else {
				l.within(opts.ConnectTimeout, "Connect", func() { named(client.Connect(context.Background())) })
			}
			try := func(what string, limit time.Duration) {
				t.Helper()
				l.within(limit, what, func() {
					lock, err := client.TryAcquire(context.Background(), a.name, time.Minute)
					require.Nil(t, lock)
					named(err)
				})
			}
			try("the first acquisition", opts.ConnectTimeout+nodeTimeout)
			for range 3 {
				// Like the first call, it waits for connections.
				try("a later acquisition", opts.ConnectTimeout+nodeTimeout)
			}
			for _, m := range masters {
				eventually(t, bound, "nothing is left", func() bool { return get(m, a.name) == "" })
			}
		})
	}
}

// An absence is one way in which a node becomes unavailable and later recovers.
type absence struct {
	name string
	fake bool // also works in fake time
	// node returns a server, its options, and functions that start and end the outage.
	node func(t *testing.T, l layer) (m master, o *redis.Options, leave, comeBack func())
}

var absences = []absence{
	{"killed and restarted", true, func(t *testing.T, l layer) (master, *redis.Options, func(), func()) {
		m := l.start(t, 1)[0]
		return m, m.Options(), m.Down, m.Up
	}},
	{"stopped and continued", true, func(t *testing.T, l layer) (master, *redis.Options, func(), func()) {
		m := l.start(t, 1)[0]
		return m, m.Options(), m.Hang, m.Resume
	}},
	{"listener closed and opened", false, func(t *testing.T, l layer) (master, *redis.Options, func(), func()) {
		m := l.start(t, 1)[0]
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(sparePort(t)))
		leave := relay(t, addr, m.String())
		return m, &redis.Options{Addr: addr}, leave, func() { relay(t, addr, m.String()) }
	}},
	{"half-open", false, func(t *testing.T, l layer) (master, *redis.Options, func(), func()) {
		m := l.start(t, 1)[0]
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(sparePort(t)))
		stop := relay(t, addr, m.String())
		return m, &redis.Options{Addr: addr}, func() {
			stop()
			stop = serve(t, listen(t, addr), func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
		}, func() { stop(); relay(t, addr, m.String()) }
	}},
	// As behind a load balancer, connections accepted during the outage never get a reply, but
	// later connections work.
	{"half-open for good", true, func(t *testing.T, l layer) (master, *redis.Options, func(), func()) {
		m := l.start(t, 1)[0]
		var away atomic.Bool
		o := l.endpoint(t, func(c net.Conn) {
			if away.Load() {
				_, _ = io.Copy(io.Discard, c)
				return
			}
			lead(c, m.Options())
		})
		return m, o, func() { away.Store(true); disconnect(m) }, func() { away.Store(false) }
	}},
	{"password changed and restored", false, func(t *testing.T, l layer) (master, *redis.Options, func(), func()) {
		m := startServers(t, 1, process.Config{Args: []string{"--user", "admin", "on", "nopass", "~*", "+@all"}})[0]
		change := func(to string) func() {
			return func() {
				c := direct(&redis.Options{Addr: m.String(), Username: "admin", Password: "any"})
				defer c.Close()
				require.NoError(t, c.Do(context.Background(), "ACL", "SETUSER", "locker", "on", "resetpass", ">"+to, "~*", "+@all").Err())
				_ = c.ClientKillByFilter(context.Background(), "USER", "locker")
			}
		}
		change(password)()
		o := &redis.Options{Addr: m.String(), Username: "locker", Password: password}
		return m, o, change("another"), change(password)
	}},
}

const (
	// recoveryTime is how soon a node that has returned must vote again.
	recoveryTime = 1500 * time.Millisecond
	// callInterval is the pace of acquisitions while a node is absent or recovering.
	callInterval = 20 * time.Millisecond
)

func TestNodeThatComesBackCountsSoon(t *testing.T) {
	t.Parallel()
	for _, a := range absences {
		if a.fake {
			fakeTime.subtest(t, a.name+"/"+fakeTime.name, a.testRecovery)
		}
		functional.subtest(t, a.name+"/"+functional.name, a.testRecovery)
	}
}

func TestSoakNodeThatComesBackCountsSoon(t *testing.T) {
	soak.Only(t)
	for _, a := range absences {
		realTime.subtest(t, a.name, a.testRecovery)
	}
}

func (a absence) testRecovery(t *testing.T, l layer) {
	m, o, leave, comeBack := a.node(t, l)
	others := l.start(t, 3)[1:] // the first embedded node would have the address of m
	client := newClient(t, append(options(others), o), &redlock.Options{NodeTimeout: l.timeout(nodeTimeout)})
	untilCounted(t, client, m)
	leave()
	for gone := time.Now(); time.Since(gone) < 2500*time.Millisecond; { // long enough for the backoff to grow
		lock := acquire(l.timing, client, rand.Text(), time.Minute)
		require.NoError(l.timing, lock.Release(context.Background()))
		time.Sleep(callInterval)
	}
	comeBack()
	took := untilCounted(t, client, m)
	t.Logf("counts after %v", took.Round(time.Millisecond))
	assert.LessOrEqual(l.timing, took, l.timeout(recoveryTime))
	require.NoError(t, client.Close())
}

// untilCounted acquires locks until m stores the key of one of them, and returns how long that
// took.
func untilCounted(t *testing.T, client *redlock.Client, m master) time.Duration {
	t.Helper()
	start := time.Now()
	counts := func() bool {
		name := rand.Text()
		lock, err := client.TryAcquire(context.Background(), name, time.Minute)
		if err != nil {
			return false
		}
		counted := false
		for try := 0; try < 5 && !counted; try++ { // m may answer after the quorum
			time.Sleep(time.Nanosecond) // in fake time, lets pending commands finish
			counted = strings.HasPrefix(get(m, name), lock.Token())
		}
		return lock.Release(context.Background()) == nil && counted
	}
	for !counts() {
		require.Less(t, time.Since(start), bound, "%v does not count", m)
		time.Sleep(callInterval)
	}
	return time.Since(start)
}
