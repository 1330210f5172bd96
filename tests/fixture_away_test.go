package tests

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// The replies of a server that does not serve yet, or does not accept writes.
const (
	busyReply      = "BUSY Redis is busy running a script"
	wrongPassReply = "WRONGPASS invalid username-password pair or user is disabled."
	oomReply       = "OOM command not allowed when used memory > 'maxmemory'."
	readOnlyReply  = "READONLY You can't write against a read only replica."
)

func (p packet) isLogin() bool {
	return p.toServer && (p.contains("\r\nhello\r\n") || p.contains("\r\nauth\r\n"))
}

// isSet reports whether p sets a lock's key, in an attempt or a repair.
func (p packet) isSet() bool { return p.toServer && p.contains("\r\nset\r\n") }

// rejectUntil makes server answer the commands that match with an error until end. It replaces any other fault.
func (n *network) rejectUntil(end time.Time, server int, reply string, matches func(packet) bool) {
	n.setFault(func(p packet) fate {
		if p.server == server && matches(p) && time.Now().Before(end) {
			return fate{reply: reply}
		}
		return fate{}
	})
}

// A dialFunc connects to one server.
type dialFunc func(ctx context.Context) (net.Conn, error)

// optionsWith is like options, but every dial goes through middle.
func (n *network) optionsWith(middle func(ctx context.Context, server int, dial dialFunc) (net.Conn, error)) []*redis.Options {
	nodes := n.options()
	for i := range nodes {
		nodes[i].Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return middle(ctx, i, func(ctx context.Context) (net.Conn, error) { return n.dial(ctx, i) })
		}
	}
	return nodes
}

// countingDials returns options whose dials to the first server are counted, even if it refuses them.
func (n *network) countingDials(dials *atomic.Int64) []*redis.Options {
	return n.optionsWith(func(ctx context.Context, server int, dial dialFunc) (net.Conn, error) {
		if server == 0 {
			dials.Add(1)
		}
		return dial(ctx)
	})
}

// dialLikeHAProxy keeps its caller waiting while it repeats a refused dial three times, a second apart.
func dialLikeHAProxy(ctx context.Context, _ int, dial dialFunc) (net.Conn, error) {
	conn, err := dial(ctx)
	for retries := 3; err != nil && retries > 0; retries-- {
		select {
		case <-time.After(time.Second):
			conn, err = dial(ctx)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return conn, err
}

// connectTo returns a connected client with the default options.
func connectTo(t *testing.T, nodes []*redis.Options) *redlock.Client {
	t.Helper()
	client, err := redlock.New(nodes, nil)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, client.Close()) })

	require.NoError(t, client.Connect(t.Context()))
	return client
}

// optionsWithPassword is like options, for a client that logs in.
func (n *network) optionsWithPassword() []*redis.Options {
	nodes := n.options()
	for _, o := range nodes {
		o.Password = "secret"
	}
	return nodes
}

// keepMany acquires count locks, spacing apart, and keeps them alive.
func keepMany(t *testing.T, client *redlock.Client, count int, spacing time.Duration) (locks []*redlock.Lock) {
	t.Helper()
	for _, name := range numberedNames(count) {
		lock, err := client.TryAcquire(t.Context(), name, jobTTL)
		require.NoError(t, err)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))

		locks = append(locks, lock)
		time.Sleep(spacing)
	}
	return locks
}
