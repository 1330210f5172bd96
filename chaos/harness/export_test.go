package harness

import (
	"context"
	"net"

	"github.com/quorumlock/redlock/chaos/cluster"
)

// Simulate is like Run, but its nodes work in a synctest bubble. Drivers reach them with [Dialer].
func Simulate(ctx context.Context, config Config) (*Result, error) {
	return run(ctx, config, func(s cluster.Setup) (cluster.Cluster, error) {
		s.Simulated = true
		return cluster.NewWire(s)
	})
}

// Dialer returns a function that dials a simulated node. ctx is the context passed to the driver.
func Dialer(ctx context.Context) func(ctx context.Context, node int) (net.Conn, error) {
	conn := ctx.Value(connectionKey{}).(*connection)
	wire := conn.backend.(interface {
		Dial(ctx context.Context, client, node int) (net.Conn, error)
	})
	return func(ctx context.Context, node int) (net.Conn, error) { return wire.Dial(ctx, conn.client, node) }
}
