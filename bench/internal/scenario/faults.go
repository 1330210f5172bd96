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

// Values of the "fault" parameter.
const (
	healthy = "healthy"
	refused = "one refused"
	hung    = "one hung"
	slow    = "one slow (10 ms)"
)

// slowNodeRTT is the round-trip time to the slow node.
const slowNodeRTT = 10 * time.Millisecond

// Faults returns the scenario in which one node is faulty.
func Faults(clients []contender.Contender, goroutines []int) Scenario {
	return Scenario{
		Name:  "faults",
		Title: "Latency with one faulty node out of five",
		About: "One node is down (refuses connections), hung (accepts connections but never replies), or slow (10 ms round trip). Each goroutine acquires, extends and releases distinct locks. " +
			"Each fault has its own servers and lasts for the whole scenario. Clients and faults alternate within each round. The last column compares with the same client on healthy nodes in the same round. " +
			"Single-node libraries are omitted because they cannot tolerate a faulty node.",
		Run: func(ctx context.Context, e *Env) error {
			var cases []*faultCase
			var cleanups cleanup
			defer cleanups.run()
			for _, fault := range []string{healthy, refused, hung, slow} {
				made, err := e.setUpFault(ctx, clients, fault, &cleanups)
				if err != nil {
					return fmt.Errorf("%s: %w", fault, err)
				}
				cases = append(cases, made...)
			}
			for _, g := range fullOrQuick(e, goroutines, []int{16}) {
				err := inRounds(e, fmt.Sprintf("goroutines: %d, ", g), cases, func(b *faultCase, at trial) error {
					return e.measureFault(ctx, b, g, at)
				})
				if err != nil {
					return err
				}
			}
			e.Add(e.table.againstHealthy()...)
			return nil
		},
	}
}

// A faultCase is a client that is connected to a set of nodes with one kind of fault.
type faultCase struct {
	kind   contender.Contender
	fault  string
	client contender.Client
}

func (b *faultCase) String() string { return b.kind.Name + ", " + b.fault }

// A cleanup is a list of functions to call in reverse order.
type cleanup []func() error

func (c *cleanup) add(f func() error) { *c = append(*c, f) }

func (c *cleanup) run() {
	for i := len(*c) - 1; i >= 0; i-- {
		_ = (*c)[i]()
	}
}

// setUpFault starts servers, connects the clients, and injects the fault into the last server.
func (e *Env) setUpFault(ctx context.Context, kinds []contender.Contender, fault string, cleanups *cleanup) ([]*faultCase, error) {
	f, err := fleet.Start(ctx, e.Kind, 5)
	if err != nil {
		return nil, err
	}
	cleanups.add(f.Close)
	addrs := f.Addrs()
	if fault == slow {
		far, stop, err := fleet.AddLatency(addrs[4], slowNodeRTT)
		if err != nil {
			return nil, err
		}
		cleanups.add(stop)
		addrs[4] = far
	}
	var cases []*faultCase
	for i, kind := range kinds {
		if kind.Fragile && fault == refused || kind.Slow && e.Quick && fault != healthy {
			continue
		}
		client, err := kind.Open(ctx, addrs)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", kind.Name, err)
		}
		cleanups.add(client.Close)
		if err := runPairs(ctx, client, fmt.Sprint("warm-", i), 16, 100); err != nil {
			return nil, fmt.Errorf("%s: %w", kind.Name, err)
		}
		cases = append(cases, &faultCase{kind, fault, client})
	}
	last := f.Nodes[4]
	switch fault {
	case refused:
		return cases, last.Kill()
	case hung:
		cleanups.add(last.Resume) // so that the clients can shut down
		return cases, last.Pause()
	}
	return cases, nil
}

var steps = []string{"acquire", "extend", "release"}

func (e *Env) measureFault(ctx context.Context, b *faultCase, goroutines int, at trial) error {
	r, err := load.Run(ctx, load.Load{
		Goroutines: goroutines, Steps: len(steps), Names: at.names(fmt.Sprintf("f%d-", goroutines)),
		WarmUp: fullOrQuick(e, 400*time.Millisecond, 150*time.Millisecond),
		For:    fullOrQuick(e, time.Second, 250*time.Millisecond),
		Work:   acquireExtendRelease(b.client),
	})
	if err != nil {
		return err
	}
	for i, step := range steps {
		if r.Steps[i].TotalCount() == 0 {
			continue
		}
		params := []report.Param{report.P("fault", b.fault), report.P("goroutines", goroutines), report.P("step", step)}
		for _, q := range quantiles {
			e.table.add(b.kind.Name, params, q.name, report.Time, float64(r.Steps[i].ValueAtQuantile(q.percent))/1e3, nil)
		}
		if i == 0 {
			e.table.add(b.kind.Name, params, "locks/s", report.Rate, float64(r.Iterations-r.Failed)/r.Took.Seconds(), nil)
			e.table.add(b.kind.Name, params, "failed", report.Percent, 100*float64(r.Failed)/float64(r.Iterations), nil)
		}
	}
	return nil
}

// againstHealthy compares each fault's p99 with that of healthy nodes.
func (t *table) againstHealthy() []report.Sample {
	var ratios []report.Sample
	for i := range t.Samples {
		of := &t.Samples[i]
		if of.Quantity != "p99" || of.Case[0].Value == healthy {
			continue
		}
		same := append([]report.Param{report.P("fault", healthy)}, of.Case[1:]...)
		to := t.find(of.Subject, same, of.Quantity)
		if to == nil {
			continue
		}
		r := ratio(of, to)
		r.Quantity = "p99 / healthy"
		if of.Subject == Ours.Name && of.Case[0].Value == hung {
			r.Want = report.Target(report.AtMost, 1.3)
		}
		ratios = append(ratios, r)
	}
	return ratios
}
