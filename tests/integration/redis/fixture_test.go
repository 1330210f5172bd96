package redis_test

import (
	"context"
	"crypto/rand"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

type master = *fixture.Server

var (
	startEmbedded = fixture.StartEmbedded
	startServers  = fixture.StartProcesses
	asMaster      = fixture.FromProcess
	direct        = fixture.Direct
	poll          = fixture.Poll
)

// durable starts n servers that keep their data when they are killed.
func durable(tb testing.TB, n int) []master {
	tb.Helper()
	return startServers(tb, n, process.Config{AppendOnly: true})
}

// hang pauses the masters while f runs.
func hang(masters []master, f func()) {
	for _, m := range masters {
		m.Hang()
	}
	f()
	for _, m := range masters {
		m.Resume()
	}
}

// get returns the value under key, "" if there is none.
func get(m master, key string) string {
	value, _ := m.Do("GET", key).(string)
	return value
}

// pttl returns the remaining TTL of key, which is negative if the key is absent or has no expiry.
func pttl(m master, key string) time.Duration {
	ms, _ := m.Do("PTTL", key).(int64)
	return time.Duration(ms) * time.Millisecond
}

// holders returns the number of masters that store the token of lock.
func holders(masters []master, lock *redlock.Lock) (n int) {
	for _, m := range masters {
		if v := get(m, lock.Name()); v != "" && v[:40] == lock.Token() {
			n++
		}
	}
	return n
}

// forget deletes all keys on m.
func forget(m master) { m.Do("FLUSHALL") }

// set stores a value directly on m, bypassing the lock client.
func set(m master, key, value string, ttl time.Duration) {
	m.Do("SET", key, value, "PX", ttl.Milliseconds())
}

// stranger is the lock value of a holder that does not exist.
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

// warm waits until the client is connected to every master, and the masters have no keys.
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
		for try := 0; try < 20 && !holds(); try++ { // the last nodes may answer after the quorum
			time.Sleep(time.Millisecond)
		}
		all := holds()
		return lock.Release(context.Background()) == nil && all
	})
}

// listening makes the client subscribe on every master, as it does for a while after a caller has
// waited in a queue. The baseline for goroutinesBack must include those goroutines.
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
		unsubscribed := false
		for _, m := range masters {
			m.Do("DEL", name)
			unsubscribed = unsubscribed || len(m.Do("PUBSUB", "CHANNELS", wakeChannel+"*").([]any)) == 0
		}
		return !unsubscribed
	})
	eventuallyClean(tb, masters, bound)
}

// acquire acquires a lock that must be free.
func acquire(t require.TestingT, client *redlock.Client, name string, ttl time.Duration) *redlock.Lock {
	lock, err := client.TryAcquire(context.Background(), name, ttl)
	require.NoError(t, err)
	return lock
}

// quorumError returns the QuorumError in err, and stops the test if there is none.
func quorumError(tb testing.TB, err error) *redlock.QuorumError {
	tb.Helper()
	var e *redlock.QuorumError
	require.ErrorAs(tb, err, &e)
	return e
}

// result returns the result of node m in the QuorumError err.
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

// calls returns how often a server has received a command, including rejected calls.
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

func median[T time.Duration | float64](d []T) T {
	d = slices.Sorted(slices.Values(d))
	return d[len(d)/2]
}
