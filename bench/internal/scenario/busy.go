package scenario

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/relay"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// Busy returns the scenario in which the calling process has no idle CPU.
func Busy(clients []contender.Contender) Scenario {
	return Scenario{
		Name:  "busy",
		Title: "Latency in a CPU-bound process, five healthy nodes unless noted",
		About: "With GOMAXPROCS=2, 16 goroutines spin while four others acquire and release distinct locks at random times. " + aboutCalls,
		Run: onProcesses(func(ctx context.Context, e *Env, f *fleet.Fleet) error {
			if err := e.compareBusy(ctx, f.Addrs(), clients, "b"); err != nil {
				return err
			}
			// Repeat with latency, because on loopback a reply can arrive before the caller yields.
			network, err := relay.Start(f.Addrs(), time.Millisecond)
			if err != nil {
				return err
			}
			defer network.Close()
			e.section("busy-rtt", "Latency in a CPU-bound process, 1 ms round trip",
				"The same measurement through a relay in a separate process, which adds 1 ms to every round trip.")
			return e.compareBusy(ctx, network.Addrs, clients, "br")
		}),
	}
}

// compareBusy fills the current section. All lock names start with prefix.
func (e *Env) compareBusy(ctx context.Context, addrs []string, clients []contender.Contender, prefix string) error {
	err := inRounds(e, "", clients, func(c contender.Contender, at trial) error {
		return e.measureBusy(ctx, addrs, c, at.names(prefix))
	})
	if err != nil {
		return err
	}
	e.Add(e.table.totals(failedCalls)...)
	e.Add(e.table.latencyRatios(Comparison{Of: report.Ours, To: report.Baseline, Quantity: "p50"})...)
	return nil
}

func (e *Env) measureBusy(ctx context.Context, addrs []string, c contender.Contender, names string) error {
	const spinners, callers = 16, 4
	client, err := c.Open(ctx, addrs)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := runPairs(ctx, client, names+"warm", callers, 100); err != nil {
		return err
	}
	stop := load.Spin(spinners)
	defer stop()
	r, err := load.Run(ctx, load.Load{
		Goroutines: callers, Steps: 2, Names: names,
		For: fullOrQuick(e, 2*time.Second, 500*time.Millisecond), Jitter: 20 * time.Millisecond,
		Work: acquireRelease(client),
	})
	if err != nil {
		return err
	}
	e.sayFailures(r)
	e.table.addCalls(c.Name, []report.Param{report.P("spinning", spinners)}, r)
	return nil
}
