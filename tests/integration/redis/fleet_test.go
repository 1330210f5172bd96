package redis_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/embedded"
	"github.com/quorumlock/redlock/chaos/testbed/pipe"
	"github.com/quorumlock/redlock/chaos/testbed/process"
)

// A master is one node: what happens to it, and what is in it, without the lock
// having a part in that.
type master interface {
	fmt.Stringer // its address
	Options() *redis.Options

	Down()   // as killed by SIGKILL
	Up()     // started again with what it remembers
	Hang()   // as stopped by SIGSTOP
	Resume() // goes on after Hang

	// Do carries out a command over a connection of its own. It fails the
	// test if the node is down or hangs.
	Do(args ...any) any
	// Do, too; but an error reply is returned.
	Try(args ...any) (any, error)
}

type embeddedMaster struct {
	*embedded.Node
	tb testing.TB
}

func startEmbedded(tb testing.TB, n int) []master {
	tb.Helper()
	nodes, stop := embedded.Start(n)
	tb.Cleanup(stop)
	masters := make([]master, n)
	for i, node := range nodes {
		masters[i] = &embeddedMaster{Node: node, tb: tb}
	}
	return masters
}

// direct returns a client for the test's own commands, with long timeouts and no retries.
func direct(opt *redis.Options) *redis.Client {
	opt.MaxRetries = -1
	opt.DialTimeout, opt.ReadTimeout = bound, bound
	return redis.NewClient(opt)
}

// Options returns options whose connections can be peeked at like sockets, so that the
// client's idle check takes no fake time.
func (m *embeddedMaster) Options() *redis.Options {
	o := m.Node.Options()
	o.Dialer = func(ctx context.Context, _, addr string) (net.Conn, error) {
		server, err := m.Dial(ctx)
		if err != nil {
			return nil, err
		}
		near, far := pipe.New(addr)
		go splice(far, server)
		return near, nil
	}
	return o
}

// Down returns once the clients' connections are closed. It works only in fake time.
func (m *embeddedMaster) Down() {
	m.Node.Down()
	synctest.Wait()
}

func (m *embeddedMaster) Try(args ...any) (any, error) {
	client := direct(m.Node.Options())
	defer client.Close()
	reply, err := client.Do(context.Background(), args...).Result()
	if errors.Is(err, redis.Nil) {
		return nil, nil
	}
	return reply, err
}

func (m *embeddedMaster) Do(args ...any) any {
	m.tb.Helper()
	return must(m.tb, m, args)
}

type processMaster struct {
	*process.Server
	tb testing.TB
}

func startServers(tb testing.TB, n int, config process.Config) []master {
	tb.Helper()
	masters := make([]master, n)
	for i, s := range process.Nodes(tb, n, config) {
		masters[i] = &processMaster{Server: s, tb: tb}
	}
	return masters
}

// durable are servers that forget nothing when they are killed.
func durable(tb testing.TB, n int) []master {
	tb.Helper()
	return startServers(tb, n, process.Config{AppendOnly: true})
}

func (m *processMaster) Options() *redis.Options { return &redis.Options{Addr: m.Addr()} }

func (m *processMaster) Down()   { m.check(m.Kill()) }
func (m *processMaster) Up()     { m.check(m.Restart(true)) }
func (m *processMaster) Hang()   { m.check(m.Pause()) }
func (m *processMaster) Resume() { m.check(m.Server.Resume()) }

func (m *processMaster) check(err error) {
	m.tb.Helper()
	if err != nil {
		m.tb.Errorf("%v: %v", m, err)
	}
}

func (m *processMaster) Try(args ...any) (any, error) {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = fmt.Sprint(arg)
	}
	return m.Server.Do(words...)
}

func (m *processMaster) Do(args ...any) any {
	m.tb.Helper()
	return must(m.tb, m, args)
}

func must(tb testing.TB, m master, args []any) any {
	tb.Helper()
	reply, err := m.Try(args...)
	require.NoError(tb, err, "%v on %v", args, m)
	return reply
}

// get returns the value under key, "" if there is none.
func get(m master, key string) string {
	value, _ := m.Do("GET", key).(string)
	return value
}

// pttl returns how long key lives: negative if it has no expiry or is absent.
func pttl(m master, key string) time.Duration {
	ms, _ := m.Do("PTTL", key).(int64)
	return time.Duration(ms) * time.Millisecond
}

// forget deletes everything.
func forget(m master) { m.Do("FLUSHALL") }

// set puts a value under key that is nobody's of this test binary.
func set(m master, key, value string, ttl time.Duration) {
	m.Do("SET", key, value, "PX", ttl.Milliseconds())
}

// stranger is a value of a holder who is not there.
var stranger = strings.Repeat("5", 40) + "/stranger:1"

func options(masters []master) []*redis.Options {
	opts := make([]*redis.Options, len(masters))
	for i, m := range masters {
		opts[i] = m.Options()
	}
	return opts
}

// newClient returns a client that is closed when the test ends.
func newClient(tb testing.TB, nodes []*redis.Options, opts *redlock.Options) *redlock.Client {
	tb.Helper()
	client, err := redlock.New(nodes, opts)
	require.NoError(tb, err)
	tb.Cleanup(func() { client.Close() })
	return client
}

// connected returns a client that has a connection to every node.
func connected(tb testing.TB, masters []master, opts *redlock.Options) *redlock.Client {
	tb.Helper()
	client := newClient(tb, options(masters), opts)
	prefix := ""
	if opts != nil {
		prefix = opts.KeyPrefix
	}
	warm(tb, client, prefix, masters...)
	return client
}

// warm waits until the client has a connection to each of the masters, and these
// have no key.
func warm(tb testing.TB, client *redlock.Client, prefix string, masters ...master) {
	tb.Helper()
	reach(tb, client, prefix, masters...)
	eventuallyClean(tb, masters, bound)
}

// reach waits until the client has a connection to each of the masters.
func reach(tb testing.TB, client *redlock.Client, prefix string, masters ...master) {
	tb.Helper()
	eventually(tb, bound, "every node is connected", func() bool {
		name := "warm:" + rand.Text()
		lock, err := client.TryAcquire(context.Background(), name, time.Minute)
		if err != nil {
			return false
		}
		holds := func() bool {
			for _, m := range masters {
				if !strings.HasPrefix(get(m, prefix+name), lock.Token()) {
					return false
				}
			}
			return true
		}
		for try := 0; try < 20 && !holds(); try++ { // stragglers
			time.Sleep(time.Millisecond)
		}
		all := holds()
		return lock.Release(context.Background()) == nil && all
	})
}

// listening makes the client listen on each of the masters, which it does for a while after a
// caller has waited in a queue there: goroutinesBack must know those goroutines.
func listening(tb testing.TB, client *redlock.Client, masters []master) {
	tb.Helper()
	eventually(tb, bound, "the client listens on every node", func() bool {
		name := "wanted:" + rand.Text()
		for _, m := range masters {
			set(m, name, stranger, time.Minute)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		defer cancel()
		_, err := client.Acquire(ctx, name, time.Minute)
		require.ErrorIs(tb, err, context.DeadlineExceeded)
		deaf := false
		for _, m := range masters {
			m.Do("DEL", name)
			deaf = deaf || len(m.Do("PUBSUB", "CHANNELS", wakeChannel+"*").([]any)) == 0
		}
		return !deaf
	})
	eventuallyClean(tb, masters, bound)
}

// acquire acquires a lock that must be free.
func acquire(t require.TestingT, client *redlock.Client, name string, ttl time.Duration) *redlock.Lock {
	lock, err := client.TryAcquire(context.Background(), name, ttl)
	require.NoError(t, err)
	return lock
}

// quorumError returns err's account of the nodes.
func quorumError(tb testing.TB, err error) *redlock.QuorumError {
	tb.Helper()
	var e *redlock.QuorumError
	require.ErrorAs(tb, err, &e)
	return e
}

// result returns what err says about a node.
func result(tb testing.TB, err error, m master) redlock.NodeResult {
	tb.Helper()
	for _, n := range quorumError(tb, err).Nodes {
		if n.Node == m.String() {
			return n
		}
	}
	require.Failf(tb, "node not named", "%v in %v", m, err)
	return redlock.NodeResult{}
}

// calls returns how often a server got a command, whether it carried it out or not.
func calls(t *testing.T, m master, command string) (n int) {
	t.Helper()
	stats := m.Do("INFO", "commandstats").(string)
	line := regexp.MustCompile(`cmdstat_` + command + `:calls=(\d+),.*rejected_calls=(\d+)`).FindStringSubmatch(stats)
	for _, count := range line[min(1, len(line)):] {
		c, err := strconv.Atoi(count)
		require.NoError(t, err)
		n += c
	}
	return n
}
