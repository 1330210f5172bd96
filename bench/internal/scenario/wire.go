package scenario

import (
	"context"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

// Wire returns the scenario that measures network traffic and connections.
func Wire(clients ...contender.Contender) Scenario {
	return Scenario{
		Name:  "wire",
		Title: "Network bytes and connections per node",
		About: "Bytes that a node received and sent for one acquisition and release, with a 10-character lock name and a 5-digit TTL, " +
			"and the connections that one client with 128 active goroutines keeps to each node.",
		Run: func(ctx context.Context, e *Env) error {
			if e.Kind == fleet.Embedded {
				e.Say("skipped: embedded nodes do not count bytes")
				return nil
			}
			for _, n := range fullOrQuick(e, NodeCounts, []int{5}) {
				for _, c := range clients {
					if err := e.measureWire(ctx, c, n); err != nil {
						return err
					}
				}
			}
			return nil
		},
	}
}

func (e *Env) measureWire(ctx context.Context, c contender.Contender, n int) error {
	if c.Nodes > 0 {
		n = c.Nodes
	}
	e.Say("%s, node count %d", c.Name, n)
	f, err := fleet.Start(ctx, e.Kind, n)
	if err != nil {
		return err
	}
	defer f.Close()
	client, err := c.Open(ctx, f.Addrs())
	if err != nil {
		return err
	}
	defer client.Close()
	const goroutines = 128
	pairs := fullOrQuick(e, 4000, 500)
	m := &meter{fleet: f}
	if err := f.Reset(); err != nil {
		return err
	}
	if err := runPairs(ctx, client, "warm", goroutines, pairs); err != nil { // warm-up
		return err
	}
	before, err := m.settle(ctx, pairs*cost.Pair(n))
	if err != nil {
		return err
	}
	if err := runPairs(ctx, client, "wire", goroutines, pairs); err != nil {
		return err
	}
	after, err := m.settle(ctx, 2*pairs*cost.Pair(n))
	if err != nil {
		return err
	}
	params := []report.Param{report.P("N", n)}
	in := report.Sample{Subject: c.Name, Case: params, Quantity: "bytes received", Unit: report.Bytes}
	out := report.Sample{Subject: c.Name, Case: params, Quantity: "bytes sent", Unit: report.Bytes}
	connections := report.Sample{Subject: c.Name, Case: params, Quantity: "connections"}
	if c.Connections > 0 {
		connections.Want = report.Equals(float64(c.Connections))
	}
	for i := range f.Nodes {
		in.Rounds = append(in.Rounds, float64(after[i].BytesIn-before[i].BytesIn)/float64(pairs))
		out.Rounds = append(out.Rounds, float64(after[i].BytesOut-before[i].BytesOut)/float64(pairs))
		connections.Rounds = append(connections.Rounds, float64(after[i].Clients))
	}
	e.Add(in, out, connections)
	return nil
}
