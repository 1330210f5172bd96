package scenario

import (
	"context"
	"fmt"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

// Price returns the scenario that counts the commands per lock of any client.
func Price(clients []contender.Contender) Scenario {
	return Scenario{
		Name:  "price",
		Title: "Commands per lock, by node count and library",
		About: "Commands to acquire and release one uncontended lock, summed over all nodes. Commands sent are counted with MONITOR. " +
			"Commands executed come from INFO commandstats and include the commands that scripts call. " +
			"Clients that return at a quorum may cancel requests that are still unsent, which gives fractional counts.",
		Run: func(ctx context.Context, e *Env) error {
			for _, n := range NodeCounts {
				for _, c := range clients {
					if c.Nodes > 0 && c.Nodes != n {
						continue
					}
					err := inRounds(e, fmt.Sprintf("node count %d, ", n), []contender.Contender{c}, func(c contender.Contender, _ trial) error {
						return e.measurePrice(ctx, c, n)
					})
					if err != nil {
						return err
					}
				}
			}
			return nil
		},
	}
}

func (e *Env) measurePrice(ctx context.Context, c contender.Contender, n int) error {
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
	const locks = 100
	if err := runPairs(ctx, client, "warm", 1, 10); err != nil { // connect and load the scripts
		return err
	}
	if _, err := (&meter{fleet: f}).settle(ctx, 10*cost.Pair(n)); err != nil {
		return err
	}
	m, err := startMeter(f)
	if err != nil {
		return err
	}
	defer m.close()
	if err := runPairs(ctx, client, "price", 1, locks); err != nil {
		return err
	}
	stats, err := m.settle(ctx, locks*cost.Pair(n))
	if err != nil {
		return err
	}
	sent, err := m.sent()
	if err != nil {
		return err
	}
	var all int64
	for _, s := range stats {
		all += s.Total()
	}
	params := []report.Param{report.P("N", n)}
	e.table.add(c.Name, params, "sent for a lock", report.Number, float64(sent)/locks, nil)
	e.table.add(c.Name, params, "carried out", report.Number, float64(all)/locks, nil)
	return nil
}
