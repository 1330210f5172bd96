package scenario

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/workload"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

// loneJobs adds the cases of [Commands] that depend on elapsed time, such as idle PINGs and polls.
func (e *Env) loneJobs(ctx context.Context) error {
	e.section("commands-lone", "Commands for a lone job and for a wait, by node count",
		"The job has a 30 s TTL. An idle client is connected, but sends a PING before the acquisition and before the release. "+
			"A new process sends a handshake instead of the first PING. The wait starts on a connected client, "+
			"and includes the failed attempt, the subscription, and the final acquisition and release. "+
			"Its polls have jitter, so its counts must be within 10% of the prediction.")
	e.note("Measured with the real client on embedded nodes, in simulated time.")
	for _, n := range NodeCounts {
		if err := e.loneJobsOn(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// loneJobsOn measures one job, and the commands that a later job or a waiter adds to it.
func (e *Env) loneJobsOn(ctx context.Context, n int) error {
	repeated, contended := exampleJob, exampleJob
	repeated.Jobs, repeated.Interval = 2, time.Hour
	contended.Contended, contended.Wait = 1, true
	var runs []commandCount
	for _, w := range []cost.Workload{exampleJob, repeated, contended} {
		r, err := workload.Simulate(ctx, workload.Spec{Workload: w}, n)
		if err != nil {
			return err
		}
		runs = append(runs, commandCount{
			measured: cost.Count{Received: r.Received, Executed: r.Executed}, predicted: w.Predict(n).Total(),
			handshake: r.Setup.Received, pings: r.Commands["PING"], watch: r.Watch(),
		})
	}
	first, second, wait := runs[0], runs[1].minus(runs[0]), runs[2].minus(runs[0])
	connect := cost.Count{Received: wait.handshake, Executed: wait.handshake}
	wait = wait.minus(commandCount{measured: connect, predicted: connect, handshake: wait.handshake})

	e.Add(second.samples(n, "60 s job, idle client", report.Exactly)...)
	e.Add(first.samples(n, "60 s job, new process", report.Exactly)...)
	e.Add(wait.samples(n, "60 s wait, acquire and release", report.Near)...)
	return nil
}

type commandCount struct {
	measured, predicted     cost.Count
	handshake, pings, watch int // commands that the field "measured" also counts
}

func (c commandCount) minus(o commandCount) commandCount {
	return commandCount{
		measured: c.measured.Minus(o.measured), predicted: c.predicted.Minus(o.predicted),
		handshake: c.handshake - o.handshake, pings: c.pings - o.pings, watch: c.watch - o.watch,
	}
}

func (c commandCount) samples(n int, what string, relation report.Relation) []report.Sample {
	sample := func(quantity string, v int, want *report.Want) report.Sample {
		return report.Sample{
			Case:     []report.Param{report.P("N", n), report.P("what", what)},
			Quantity: quantity, Rounds: []float64{float64(v)}, Want: want,
		}
	}
	return []report.Sample{
		sample("handshake", c.handshake, nil),
		sample("PING", c.pings, nil),
		sample("watch", c.watch, nil),
		sample("total", c.measured.Received, &report.Want{Relation: relation, Value: float64(c.predicted.Received)}),
		sample("executed", c.measured.Executed, &report.Want{Relation: relation, Value: float64(c.predicted.Executed)}),
	}
}
