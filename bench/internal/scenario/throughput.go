package scenario

import (
	"context"
	"fmt"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// Throughput returns the scenario that measures uncontended throughput and latency.
func Throughput(clients []contender.Contender, comparisons []Comparison) Scenario {
	return Scenario{
		Name:  "throughput",
		Title: "Throughput without contention, five healthy nodes unless noted",
		About: "Each goroutine acquires and releases distinct locks. Latencies are for one pair. " +
			"CPU time and allocations are those of the client's process, including the harness. The clients alternate within each round.",
		Run: func(ctx context.Context, e *Env) error {
			f, err := fleet.Start(ctx, e.Kind, 5)
			if err != nil {
				return err
			}
			defer f.Close()
			for _, goroutines := range fullOrQuick(e, []int{1, 16, 128, 512}, []int{1, 16, 128}) {
				if err := e.measureThroughput(ctx, f, clients, goroutines); err != nil {
					return err
				}
			}
			ratios := e.table.ratios(comparisons...)
			e.section("ratios", "Throughput without contention, as ratios",
				"Each figure is divided by that of another client in the same round. Higher is better for pairs/s, and lower is better for p50.")
			e.Add(ratios...)
			return nil
		},
	}
}

// measureThroughput opens new clients, so that no connections remain from an earlier case.
func (e *Env) measureThroughput(ctx context.Context, f *fleet.Fleet, kinds []contender.Contender, goroutines int) error {
	var cleanups cleanup
	defer cleanups.run()
	clients, err := openAll(ctx, kinds, f.Addrs(), &cleanups)
	if err != nil {
		return err
	}
	return inRounds(e, fmt.Sprintf("goroutines: %d, ", goroutines), kinds, func(c contender.Contender, at trial) error {
		r, err := load.Run(ctx, load.Load{
			Goroutines: goroutines, Steps: 2, Names: at.names(fmt.Sprintf("t%d-", goroutines)),
			WarmUp: fullOrQuick(e, 400*time.Millisecond, 100*time.Millisecond),
			For:    fullOrQuick(e, time.Second, 250*time.Millisecond),
			Work:   acquireRelease(clients[at.index]),
		})
		if err != nil {
			return err
		}
		if c.Ours && r.Iterations == r.Failed {
			return fmt.Errorf("no lock acquired in %v: %w", r.Took, r.Error)
		}
		e.table.addPairs(&c, []report.Param{report.P("goroutines", goroutines)}, r)
		return nil
	})
}

func (t *table) addPairs(c *contender.Contender, params []report.Param, r load.Result) {
	good := float64(r.Iterations - r.Failed)
	add := func(quantity string, unit report.Unit, v float64, want *report.Want) {
		t.add(c.Name, params, quantity, unit, v, want)
	}
	add("pairs/s", report.Rate, good/r.Took.Seconds(), nil)
	for _, q := range quantiles {
		add(q.name, report.Time, float64(r.Whole.ValueAtQuantile(q.percent))/1e3, nil)
	}
	add("processor a pair", report.Time, float64(r.CPU.Nanoseconds())/1e3/float64(r.Iterations), nil)
	add("allocations a pair", report.Number, float64(int(float64(r.Allocs)/float64(r.Iterations)+0.5)), nil)
	var none *report.Want
	if c.Ours {
		none = report.Target(report.Exactly, 0)
	}
	add("failed", report.Number, float64(r.Failed), none)
}

var quantiles = []struct {
	name    string
	percent float64
}{{"p50", 50}, {"p90", 90}, {"p99", 99}, {"p99.9", 99.9}}
