package scenario

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// Busy returns the scenario in which the calling process has no idle CPU.
func Busy(clients []contender.Contender) Scenario {
	return Scenario{
		Name:  "busy",
		Title: "Latency in a CPU-bound process, five healthy nodes",
		About: "With GOMAXPROCS=2, 16 goroutines spin while four others acquire and release distinct locks at random times. " + aboutCalls,
		Run: onProcesses(func(ctx context.Context, e *Env, f *fleet.Fleet) error {
			err := inRounds(e, "", clients, func(c contender.Contender, at trial) error {
				return e.measureBusy(ctx, f, c, at.names("b"))
			})
			if err != nil {
				return err
			}
			e.Add(e.table.totals(failedCalls)...)
			e.Add(e.table.latencyRatios(Comparison{Of: report.Ours, To: report.Limit, Quantity: "p50"})...)
			return nil
		}),
	}
}

func (e *Env) measureBusy(ctx context.Context, f *fleet.Fleet, c contender.Contender, names string) error {
	const spinners, callers = 16, 4
	client, err := c.Open(ctx, f.Addrs())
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
		For: or(e, 2*time.Second, 500*time.Millisecond), Jitter: 20 * time.Millisecond,
		Work: pairOf(client),
	})
	if err != nil {
		return err
	}
	e.sayFailures(r)
	e.table.addCalls(c.Name, []report.Param{report.P("spinning", spinners)}, r)
	return nil
}
