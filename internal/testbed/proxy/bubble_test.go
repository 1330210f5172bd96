package proxy_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A backend is the server behind a proxy, reached directly.
type backend interface {
	Do(args ...string) (any, error)
}

// inBubble runs a test in fake time, with an in-memory proxy in front of an embedded node.
func inBubble(t *testing.T, test func(t *testing.T, server backend, p *proxy.Proxy)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		nodes, stop := embedded.Start(1)
		t.Cleanup(stop)
		p := proxy.New(nodes[0].Dial, 1)
		t.Cleanup(func() { require.NoError(t, p.Close()) })
		test(t, embeddedBackend{connect(t, nodes[0].Options())}, p)
	})
}

type embeddedBackend struct{ client *redis.Client }

// Do sends a command after the proxy has delivered everything that is due.
func (b embeddedBackend) Do(args ...string) (any, error) {
	synctest.Wait()
	var command []any
	for _, arg := range args {
		command = append(command, arg)
	}
	reply, err := b.client.Do(context.Background(), command...).Result()
	if errors.Is(err, redis.Nil) {
		return nil, nil
	}
	return reply, err
}

// dialProxy connects over TCP, or in memory if the proxy has no port.
func dialProxy(ctx context.Context, p *proxy.Proxy) (net.Conn, error) {
	if p.Addr() == "memory" {
		return p.Dial(ctx)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", p.Addr())
}

// optionsFor is like options, but also works for a proxy without a port.
func optionsFor(p *proxy.Proxy) *redis.Options {
	o := options(p.Addr())
	o.MaintNotificationsConfig.EndpointType = "none" // otherwise go-redis may do a DNS lookup
	o.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) { return dialProxy(ctx, p) }
	return o
}
