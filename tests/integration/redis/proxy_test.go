package redis_test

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
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// defaultNodeTimeout is the documented default of Options.NodeTimeout.
const defaultNodeTimeout = 50 * time.Millisecond

// addLatency routes o through an in-memory proxy with the given round-trip time.
func addLatency(t *testing.T, o *redis.Options, rtt time.Duration) *proxy.Proxy {
	p := addProxy(t, o)
	p.Add(proxy.Fault{Kind: proxy.Latency, Min: rtt / 2})
	return p
}

// addProxy routes o through an in-memory proxy without faults.
func addProxy(t *testing.T, o *redis.Options) *proxy.Proxy {
	dial := dialerOf(o)
	p := proxy.New(func(ctx context.Context) (net.Conn, error) { return dial(ctx, "tcp", o.Addr) }, 1)
	t.Cleanup(func() { assert.NoError(t, p.Close()) })
	o.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) { return p.Dial(ctx) }
	return p
}

// proxied returns an in-memory proxy for each master, and options that connect through them.
func proxied(t *testing.T, masters []master) ([]*proxy.Proxy, []*redis.Options) {
	proxies, nodes := make([]*proxy.Proxy, len(masters)), options(masters)
	for i, o := range nodes {
		proxies[i] = addProxy(t, o)
	}
	return proxies, nodes
}

// delayed returns options for the masters that, in fake time, delay every reply by d.
// Without a delay, no timer can fire in the middle of a call there.
func (l layer) delayed(t *testing.T, masters []master, d time.Duration) []*redis.Options {
	if !l.fake {
		return options(masters)
	}
	proxies, nodes := proxied(t, masters)
	for _, p := range proxies {
		p.Add(proxy.Fault{Kind: proxy.Latency, Direction: proxy.ToClient, Min: d})
	}
	return nodes
}

// withRTT returns options for the masters, given one round-trip time for all or one for each.
func withRTT(t *testing.T, masters []master, rtts ...time.Duration) []*redis.Options {
	nodes := options(masters)
	for i, o := range nodes {
		addLatency(t, o, rtts[i%len(rtts)])
	}
	return nodes
}

// settledClient returns a client that has finished every handshake. It needs fake time.
func settledClient(t *testing.T, nodes []*redis.Options, opts *redlock.Options) *redlock.Client {
	client := newClient(t, nodes, opts)
	require.NoError(t, client.Connect(t.Context()))
	time.Sleep(500 * time.Millisecond)
	return client
}

// countHandshakes counts the connections that clients establish with the options.
func countHandshakes(nodes []*redis.Options) *atomic.Int64 {
	var handshakes atomic.Int64
	for _, o := range nodes {
		o.OnConnect = func(context.Context, *redis.Conn) error {
			handshakes.Add(1)
			return nil
		}
	}
	return &handshakes
}

// onPlainAndTLS runs test on n real servers, first without TLS and then with it.
func onPlainAndTLS(t *testing.T, n int, test func(*testing.T, []master, []*redis.Options)) {
	t.Run("plain", func(t *testing.T) {
		masters := startServers(t, n, process.Config{})
		test(t, masters, options(masters))
	})
	t.Run("TLS", func(t *testing.T) {
		masters, nodes := make([]master, n), make([]*redis.Options, n)
		for i := range n {
			masters[i], nodes[i] = onTLS(t)
		}
		test(t, masters, nodes)
	})
}
