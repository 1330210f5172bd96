package tests

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A tappedClient is a connected client that counts the commands that it writes.
type tappedClient struct {
	*redlock.Client
	commands, pings atomic.Int64
	subscription    atomic.Pointer[tappedConn] // the latest connection that sent SUBSCRIBE
	noticeDelay     atomic.Int64               // delays the input of subscriptions, in nanoseconds
	resetIdle       atomic.Bool                // a write resets a connection that has been idle for 10 s
	dropIdle        atomic.Bool                // a connection idle for 10 s silently discards all writes
}

func newTappedClient(t *testing.T, servers []*embedded.Node, opts *redlock.Options) *tappedClient {
	c := &tappedClient{}
	nodes := make([]*redis.Options, len(servers))
	for i, server := range servers {
		nodes[i] = server.Options()
		nodes[i].Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := server.Dial(ctx)
			if err != nil {
				return nil, err
			}
			return &tappedConn{Conn: conn, client: c, written: time.Now()}, nil
		}
	}
	var err error
	c.Client, err = redlock.New(nodes, opts)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.Connect(t.Context()))
	synctest.Wait()
	c.commands.Store(0)
	return c
}

// wait starts to acquire name. The channel receives the time of the acquisition.
func (c *tappedClient) wait(t *testing.T, name string) <-chan time.Time {
	acquired := make(chan time.Time, 1)
	go func() {
		_, err := c.Acquire(t.Context(), name, 30*time.Second)
		assert.NoError(t, err)
		acquired <- time.Now()
	}()
	return acquired
}

type tappedConn struct {
	net.Conn
	client     *tappedClient
	deaf       atomic.Bool // discard all input
	subscribed atomic.Bool
	written    time.Time // time of the last write
	partial    []byte    // bytes of a command that is not yet complete
}

func (c *tappedConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if err == nil && c.subscribed.Load() {
			time.Sleep(time.Duration(c.client.noticeDelay.Load()))
		}
		if err != nil || !c.deaf.Load() {
			return n, err
		}
	}
}

func (c *tappedConn) Write(b []byte) (int, error) {
	if c.client.resetIdle.Load() && time.Since(c.written) > 10*time.Second {
		return len(b), c.Close()
	}
	if c.client.dropIdle.Load() && time.Since(c.written) > 10*time.Second {
		return len(b), nil
	}
	c.written = time.Now()
	c.partial = append(c.partial, b...)
	for {
		command, size, err := resp.Parse(c.partial)
		if err != nil {
			return c.Conn.Write(b)
		}
		c.partial = c.partial[size:]
		c.client.commands.Add(1)
		switch name, _, _ := resp.Parse(command.Data); string(name.Data) {
		case "ping":
			c.client.pings.Add(1)
		case "subscribe":
			c.subscribed.Store(true)
			c.client.subscription.Store(c)
		}
	}
}
