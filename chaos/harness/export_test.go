package harness

import (
	"context"
	"net"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// Simulate is like Run, but its nodes work in a synctest bubble. Drivers reach them with [Dialer].
func Simulate(ctx context.Context, config Config) (*Result, error) {
	return run(ctx, config, newSimulatedBackend)
}

func newSimulatedBackend(s cluster.Setup) (cluster.Cluster, error) {
	s.Simulated = true
	return cluster.NewWire(s)
}

// SimulateWithStalls is like Simulate, but judges the run as if the machine had stalled at the given times. A
// synctest bubble never stalls.
func SimulateWithStalls(ctx context.Context, config Config, stalls ...history.Span) (*Result, error) {
	c, err := start(config, newSimulatedBackend)
	if err != nil {
		return nil, err
	}
	rec, err := c.recordAndClose(ctx, &config)
	if err != nil {
		return nil, err
	}

	rec.stalls = stalls
	result, input := c.judge(rec, &config)
	result.Summary = report.Summarize(input)
	return result, nil
}

// Dialer returns a function that dials a simulated node. ctx is the context passed to the driver.
func Dialer(ctx context.Context) func(ctx context.Context, node int) (net.Conn, error) {
	conn := ctx.Value(connectionKey{}).(*connection)
	wire := conn.backend.(interface {
		Dial(ctx context.Context, client, node int) (net.Conn, error)
	})
	return func(ctx context.Context, node int) (net.Conn, error) { return wire.Dial(ctx, conn.client, node) }
}
