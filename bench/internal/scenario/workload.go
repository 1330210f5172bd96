package scenario

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/workload"
	"github.com/quorumlock/redlock/internal/tools/cost"
	"github.com/quorumlock/redlock/internal/wait"
	"github.com/quorumlock/redlock/quorum"
)

// Workload measures the workload in [Env].Workload.
var Workload = Scenario{
	Name:  "workload",
	Title: "Commands of your own workload",
	About: "Each job keeps its own lock alive. Received commands are counted on the clients' connections, " +
		"and executed commands by the servers. The counts must equal the predictions without contention, " +
		"and be within 10% of them with contention.",
	Run: func(ctx context.Context, e *Env) error {
		r := workloadRun{Env: e, sample: e.Workload.Sample(e.Quick), rows: make([]workloadRow, len(e.Workload.Masters))}
		if err := r.measureAll(ctx); err != nil {
			return err
		}
		e.note("%v", e.Workload)
		e.note("%s", e.Workload.Method(r.sample))
		for i := range r.rows {
			r.check(&r.rows[i])
		}
		r.reportCommands()
		r.reportNetwork()
		if r.sample.LossGuard > 0 {
			r.reportLossGuard()
		}
		r.reportSummary()
		return nil
	},
}

type workloadRun struct {
	*Env
	sample workload.Spec
	rows   []workloadRow
}

// interval returns the time between the workload's jobs. The sample's interval may be shorter.
func (r *workloadRun) interval() time.Duration { return r.Workload.Workload.Interval }

// A workloadRow holds the results for one node count.
type workloadRow struct {
	workload.Result
	nodes               int
	predicted, measured workload.PerJob
}

func (r *workloadRun) measureAll(ctx context.Context) error {
	c, length := r.Workload, r.sample.Length()
	group, running := errgroup.WithContext(ctx)
	if c.Servers != nil { // run one at a time, because the runs share the servers' counters
		group.SetLimit(1)
		length *= time.Duration(len(c.Masters))
	}
	var progress sync.WaitGroup
	progress.Go(func() { r.showProgress(running, length) })
	for i, nodes := range c.Masters {
		group.Go(func() (err error) {
			r.rows[i].nodes = nodes
			r.rows[i].Result, err = r.measure(running, nodes)
			return err
		})
	}
	err := group.Wait()
	progress.Wait()
	if ctx.Err() != nil && errors.Is(err, workload.ErrCleanup) {
		r.warn("%v", err) // the command does not print the error of an interrupted scenario
	}
	return err
}

func (r *workloadRun) showProgress(ctx context.Context, length time.Duration) {
	if !r.Workload.RealTime {
		r.Say("simulating %s", workload.Describe(r.sample))
		return
	}
	for end := time.Now().Add(length); ctx.Err() == nil; _ = wait.For(ctx, progressInterval) {
		r.warn("running %s, about %v left", workload.Describe(r.sample), max(time.Until(end), time.Second).Round(time.Second))
	}
}

func (r *workloadRun) measure(ctx context.Context, nodes int) (workload.Result, error) {
	c := r.Workload
	switch {
	case c.Servers != nil:
		return workload.Run(ctx, r.sample, c.Servers[:nodes], c.Prefix)
	case !c.RealTime:
		return workload.Simulate(ctx, r.sample, nodes)
	}
	f, err := fleet.Start(ctx, fleet.Process, nodes)
	if err != nil {
		return workload.Result{}, err
	}
	defer f.Close()
	return workload.Run(ctx, r.sample, fleet.Options(f.Addrs()), c.Prefix)
}

// check compares the measured counts with their predictions, and fills in the row's per-job
// figures. It clears the executed count if other clients of the user's servers may have raised it.
func (r *workloadRun) check(row *workloadRow) {
	row.predicted, row.measured = r.Workload.SteadyState(r.sample, row.nodes, row.Result)
	total := func(kind string, measured, predicted int) report.Sample {
		s := row.sample(kind, "total", report.Number, float64(measured))
		if s.Want = report.Equals(float64(predicted + row.Logins())); r.sample.Contenders() > 0 {
			s.Want.Relation = report.Near
		}
		return s
	}
	want := r.Workload.Expected(r.sample, row.nodes, row.Result).Total()
	received, executed := total("received", row.Received, want.Received), total("executed", row.Executed, want.Executed)
	r.Add(received)
	switch {
	case row.Executed == 0:
		r.note("Executed commands were not measured for -masters %d, because INFO stats failed on a server.", row.nodes)
	case r.Workload.Servers != nil && !executed.Met() && executed.Median() > executed.Want.Value:
		r.note("Executed commands are omitted for -masters %d. The servers counted %d instead of the predicted %.0f, "+
			"but their counters include other clients.", row.nodes, row.Executed, executed.Want.Value)
		row.Executed = 0
	default:
		r.Add(executed)
	}
	if r.Workload.HasRandomOrder(r.sample) {
		r.checkSwitches(row)
	}
	if !received.Met() && r.Workload.RealTime {
		r.note("For -masters %d, jobs started or ended up to %v late. The prediction assumes no latency. A delay can "+
			"add or remove an extension, a watch or a PING, and a very short job can end before its client reaches every node.",
			row.nodes, row.Lag.Round(100*time.Microsecond))
	}
	if !received.Met() && r.Workload.Servers != nil && r.sample.IsWatched() {
		r.note("The prediction also assumes that every server accepts CLIENT TRACKING. Otherwise, add ?protocol=2 to all URLs.")
	}
}

// checkSwitches compares the number of CLIENT TRACKING commands with its limit for any order of requests.
func (r *workloadRun) checkSwitches(row *workloadRow) {
	s := row.sample("received", workload.TrackingCommand, report.Number, float64(row.Commands[workload.TrackingCommand]))
	s.Want = report.Max(float64(r.sample.MaxSwitches() * row.nodes))
	r.Add(s)
	r.note("For -masters %d, the predicted totals use the measured number of CLIENT TRACKING commands, "+
		"which depends on the order of the requests of overlapping jobs.", row.nodes)
}

// scaledSection starts a section whose figures are scaled from the sample to the whole workload.
func (r *workloadRun) scaledSection(name, title, about string) {
	r.section(name, title, about)
	if r.Workload.Reduced(r.sample) {
		r.note("The measurements in this table are estimates, scaled from a sample of %s.", workload.Describe(r.sample))
	}
}

func (r *workloadRun) reportCommands() {
	r.scaledSection("workload-total", "Commands on all nodes", "Figures per second are the figures per job times the rate.")
	r.note("Executed commands include the calls inside scripts, as total_commands_processed does.")
	if r.sample.IsWatched() {
		r.note("The watch is a GET and the CLIENT TRACKING commands. The other columns include it.")
	}
	if r.sample.HasTimers() {
		r.note("Figures per job include the ticks and the calls of Ping between the jobs.")
	}
	if !r.sample.ShortLived {
		r.note("These steady-state figures omit each client's first handshake.")
	}
	for _, row := range r.rows {
		r.addCommands(row, 1)
	}
	r.scaledSection("workload-node", "Commands per node", "The mean of the nodes. A waiter polls one node, which depends on the lock's name.")
	for _, row := range r.rows {
		r.addCommands(row, float64(row.nodes))
	}
}

func (r *workloadRun) addCommands(row workloadRow, divisor float64) {
	columns := []struct {
		suffix  string
		unit    report.Unit
		divisor float64
	}{
		{" per job", report.Number, divisor},
		{"/s", report.Rate, divisor * r.interval().Seconds()},
		{" per day", report.Number, divisor * r.interval().Hours() / 24},
	}
	if r.interval() < time.Minute {
		columns = columns[:2]
	}
	for _, per := range columns {
		add := func(kind, source string, v float64) {
			r.Add(row.sample(kind, source+per.suffix, per.unit, withoutFloatError(v/per.divisor)))
		}
		add("received", "measured", row.measured.Received)
		add("received", "predicted", row.predicted.Received)
		if row.Executed > 0 {
			add("executed", "measured", row.measured.Executed)
		}
		add("executed", "predicted", row.predicted.Executed)
	}
	if r.sample.IsWatched() {
		r.Add(row.sample("received", "watch per job", report.Number, withoutFloatError(row.measured.Watch/divisor)))
	}
}

func (r *workloadRun) reportNetwork() {
	r.scaledSection("workload-network", "Network traffic and availability", "Bytes vary with the lengths of lock names and of the owner.")
	r.note("Bytes go into and out of all nodes, and exclude TCP and TLS overhead.")
	r.note("Availability is computed for nodes that are independently down %.4g%% of the time.", 100*r.Workload.Down)
	for _, row := range r.rows {
		m, seconds, available := row.measured, r.interval().Seconds(), cost.Availability(row.nodes, r.Workload.Down)
		r.Add(
			row.sample("", "in per job", report.Bytes, m.BytesIn),
			row.sample("", "out per job", report.Bytes, m.BytesOut),
			row.sample("", "in per second", report.Bytes, m.BytesIn/seconds),
			row.sample("", "out per second", report.Bytes, m.BytesOut/seconds),
			row.sample("", "availability", report.Nines, available),
			row.sample("", "downtime per year", report.Time, downtimePerYear(row.nodes, r.Workload.Down)),
		)
	}
}

func (r *workloadRun) reportLossGuard() {
	w := r.Workload.Workload
	delay, delays := cost.GuardWindow(w.LossGuard), false
	r.section("workload-loss-guard", "Cost of the loss guard", "These figures are computed. Commands were measured on healthy nodes.")
	r.note("The predicted commands are the same as without the guard. A delay lasts %v per acquisition.", delay)
	for _, row := range r.rows {
		withoutDelay, atMost := cost.DownWithoutDelay(row.nodes), row.nodes-quorum.Majority(row.nodes)
		delays = delays || atMost > withoutDelay
		r.Add(
			row.sample("", "down without delay", report.Number, float64(withoutDelay)),
			row.sample("", "down at most", report.Number, float64(atMost)),
			row.sample("", "delayed per year", report.Time, cost.DelayedShare(row.nodes, r.Workload.Down)*microsecondsAYear),
		)
	}
	if delays && w.Duration <= w.Interval && w.Duration+delay > w.Interval { // jobs that already overlap cannot share a lock
		r.note("Warning: the delay plus the job exceeds the %v between jobs, so jobs that share a lock would be late or missed.", w.Interval)
	}
}

// reportSummary gives the figures that decide how many nodes to use, and the totals for 30 days.
func (r *workloadRun) reportSummary() {
	r.scaledSection("workload-summary", "Summary by node count", "Commands are measured, and the other figures are computed.")
	r.note("Commands/s are those that the nodes receive, including the watch. Executed commands add the calls inside scripts.")
	for _, sentence := range r.Workload.Timers() {
		r.note("%s", sentence)
	}
	r.note("Downtime is for nodes that fail independently, each down %.4g%% of the time.", 100*r.Workload.Down)
	if r.sample.LossGuard > 0 {
		r.note("Downtime excludes the time in which the loss guard delays locks; see the previous table.")
	}

	for _, row := range r.rows {
		tolerated := row.nodes - quorum.Majority(row.nodes)
		rate := row.measured.Received / r.interval().Seconds()
		r.Add(
			row.sample("", "failures tolerated", report.Number, float64(tolerated)),
			row.sample("", "commands/s in all", report.Rate, withoutFloatError(rate)),
			row.sample("", "commands/s per node", report.Rate, withoutFloatError(rate/float64(row.nodes))),
			row.sample("", "downtime per year", report.Time, downtimePerYear(row.nodes, r.Workload.Down)),
			row.sample("", "received per 30 days", report.Number, r.per30Days(row.measured.Received)),
		)
		if row.Executed > 0 {
			r.Add(row.sample("", "executed per 30 days", report.Number, r.per30Days(row.measured.Executed)))
		}
	}
}

// per30Days converts commands per job to a whole number of commands per 30 days.
func (r *workloadRun) per30Days(perJob float64) float64 {
	return math.Round(perJob * 30 * 24 / r.interval().Hours())
}

// withoutFloatError rounds the result of a division, so that equal counts are formatted alike.
func withoutFloatError(v float64) float64 { return math.Round(v*1e9) / 1e9 }

// sample returns a sample for the row's node count. kind is "received" or "executed" for a command
// count, and empty otherwise.
func (row *workloadRow) sample(kind, quantity string, unit report.Unit, v float64) report.Sample {
	s := report.Sample{Case: []report.Param{report.P("N", row.nodes)}, Quantity: quantity, Unit: unit, Rounds: []float64{v}}
	if kind != "" {
		s.Case = append(s.Case, report.P("commands", kind))
	}
	return s
}
