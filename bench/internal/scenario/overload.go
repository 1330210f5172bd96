package scenario

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/report"
)

const overloadCallers = 5000

// Overload returns the scenario with far more callers than peak throughput needs.
func Overload(clients []contender.Contender) Scenario {
	return Scenario{
		Name:  "overload",
		Title: "Overload, five healthy nodes unless noted",
		About: "All goroutines start at once, and acquire and release distinct locks without pausing. " +
			"The peak rate is the client's highest rate in the same round. " +
			"Peak MiB is the growth of the heap and the stacks, including the callers' stacks and uncollected garbage. " + aboutCalls,
		Run: onProcesses(func(ctx context.Context, e *Env, f *fleet.Fleet) error {
			err := inRounds(e, "", clients, func(c contender.Contender, at trial) error {
				return e.measureOverload(ctx, f, c, at.names("o"))
			})
			if err != nil {
				return err
			}
			e.Add(e.table.totals(failedCalls)...)
			for _, c := range clients {
				e.Add(e.table.againstPeak(c.Name))
			}
			e.Add(e.table.ratios(Comparison{Of: report.Ours, To: report.Baseline, Quantity: pairsPerSecond})...)
			return nil
		}),
	}
}

// measureOverload opens a new client, so that no backlog affects the next measurement.
func (e *Env) measureOverload(ctx context.Context, f *fleet.Fleet, c contender.Contender, names string) error {
	client, err := c.Open(ctx, f.Addrs())
	if err != nil {
		return err
	}
	defer client.Close()
	if err := runPairs(ctx, client, names+"warm", 128, 256); err != nil {
		return err
	}
	for _, goroutines := range []int{128, 1280, overloadCallers} {
		length := fullOrQuick(e, 600*time.Millisecond, 200*time.Millisecond)
		if goroutines == overloadCallers {
			length *= 3
		}
		stop := load.WatchMemory()
		// A warm-up would leave thousands of uncounted pairs running in the measured period.
		r, err := load.Run(ctx, load.Load{
			Goroutines: goroutines, Steps: 2, Names: fmt.Sprintf("%s%d-", names, goroutines),
			For: length, Work: acquireRelease(client),
		})
		growth := stop()
		if err != nil {
			return err
		}
		e.sayFailures(r)
		params := []report.Param{report.P("goroutines", goroutines)}
		e.table.addCalls(c.Name, params, r)
		e.table.add(c.Name, params, "peak MiB", report.Number, float64(growth)/(1<<20), nil)
	}
	return nil
}

// againstPeak divides a client's rate under overload by its highest rate in the same round.
func (t *table) againstPeak(subject string) report.Sample {
	overloaded := t.find(subject, []report.Param{report.P("goroutines", overloadCallers)}, pairsPerSecond)
	peak := report.Sample{Rounds: slices.Clone(overloaded.Rounds)}
	for _, s := range t.Samples {
		if s.Subject == subject && s.Quantity == pairsPerSecond {
			for round, rate := range s.Rounds {
				peak.Rounds[round] = max(peak.Rounds[round], rate)
			}
		}
	}
	r := ratio(overloaded, &peak)
	r.Quantity, r.Want = "pairs/s / peak", targetFor(subject, report.AtLeast, 0.8)
	return r
}
