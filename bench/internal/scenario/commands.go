package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

// NodeCounts lists the node counts that are compared.
var NodeCounts = []int{1, 3, 5, 7}

// Commands counts the commands per lock on the servers and compares them with the cost model.
var Commands = Scenario{
	Name:  "commands",
	Title: "Commands per lock, by node count",
	About: "Commands for one lock, summed over all nodes, as counted by the servers (SET, EVALSHA, EVAL and CLIENT TRACKING in INFO commandstats, and GET in MONITOR) and cross-checked with MONITOR. " +
		"The prediction is one command per node for each acquisition, extension and release. A failed attempt costs one command per node, and its rollback another. " +
		"The watch of a lock that is held for over 250 ms adds three commands per node: CLIENT TRACKING ON, a GET, and CLIENT TRACKING ON OPTIN before the release. " +
		"The job runs for 60 s on a simulated clock and extends its 30 s TTL every 10 s.",
	Run: func(ctx context.Context, e *Env) error {
		e.note("Totals are the commands received from a busy client, which needs no handshake or PING.")
		e.note("The totals and the counts per node are Redlock's own commands. MONITOR and executed commands include the watch.")
		e.note("Executed commands include the calls inside scripts, as total_commands_processed does.")
		for _, n := range NodeCounts {
			if err := e.measureCommands(ctx, n); err != nil {
				return err
			}
		}
		return e.loneJobs(ctx)
	},
}

var exampleJob = cost.Workload{Jobs: 1, Duration: time.Minute, TTL: 30 * time.Second}

// countTimeout limits the wait for commands to reach the servers, and is also the node timeout
// while counting. It is long because a timeout would add a rollback to the count.
const countTimeout = time.Minute

func (e *Env) measureCommands(ctx context.Context, n int) error {
	e.Say("counting commands, node count %d", n)
	f, err := fleet.Start(ctx, e.Kind, n)
	if err != nil {
		return err
	}
	defer f.Close()
	const locks = 5 // the counts are exact, so more locks would only take longer
	for _, job := range []struct {
		what     string
		duration time.Duration
	}{
		{"lock, no contention", time.Millisecond},
		{"hold of 300 ms", 300 * time.Millisecond},
		{"job of 60 s", exampleJob.Duration},
	} {
		w := exampleJob
		w.Duration = job.duration
		t, err := countJobs(ctx, f, locks, w)
		if err != nil {
			return err
		}
		e.addCounts(n, job.what, locks, w.Predict(n).Holders, t)
	}
	t, err := countFailures(ctx, f, locks)
	if err != nil {
		return err
	}
	contended := exampleJob
	contended.Contended = 1
	e.addCounts(n, "failed attempt", locks, contended.Predict(n).Contenders, t)
	return nil
}

// addCounts records the measured and predicted commands per lock.
func (e *Env) addCounts(n int, what string, locks int, predicted cost.Breakdown, t tally) {
	sample := func(quantity string, want int, values ...int64) {
		s := report.Sample{
			Case:     []report.Param{report.P("N", n), report.P("what", what)},
			Quantity: quantity, Want: report.Equals(float64(want)),
		}
		for _, v := range values {
			s.Rounds = append(s.Rounds, float64(v)/float64(locks))
		}
		e.Add(s)
	}
	sample("acquire", predicted.Acquire.Received, t.acquired)
	sample("extend", predicted.Extend.Received, t.extended)
	sample("release, undo", predicted.Release.Received, t.released)
	sample("total", predicted.Locking().Received, t.acquired+t.extended+t.released)

	all := predicted.Locking().Plus(predicted.Watch())
	sample("watch", predicted.Watch().Received, t.watched)
	sample("with watch", all.Received, t.acquired+t.extended+t.released+t.watched)
	sample("one node", predicted.Locking().Received/n, t.nodes...)
	sample("sent", all.Received, t.sent)
	sample("executed", all.Executed, t.executed)
}

// steppedClock returns a clock that in effect moves only with Step, so that the speed of the machine does
// not decide whether a lock becomes old enough to be watched.
func steppedClock() *clock.Skewed {
	c := clock.NewSkewed(nil)
	c.SetRate(1e-6)
	return c
}

// countJobs counts the commands of the given number of jobs like w's. The jobs run one after another,
// because overlapping jobs would share their CLIENT TRACKING commands.
func countJobs(ctx context.Context, f *fleet.Fleet, jobs int, w cost.Workload) (tally, error) {
	simulated := steppedClock()
	client, err := openEager(ctx, f, &redlock.Options{
		Clock:       simulated,
		NodeTimeout: 2 * exampleJob.Duration, // so that advancing the clock never causes a timeout
	})
	if err != nil {
		return tally{}, err
	}
	defer client.Close()
	m, err := startMeter(f)
	if err != nil {
		return tally{}, err
	}
	defer m.close()

	counter := jobCounter{job: w, client: client, clock: simulated, meter: m}
	for i := range jobs {
		if err := counter.run(ctx, fmt.Sprint("job-", i)); err != nil {
			return tally{}, err
		}
	}

	t, err := m.end(ctx, client)
	t.extended = counter.extended
	t.released = m.scripts - counter.extended
	return t, err
}

// A jobCounter runs jobs step by step. It waits for every node after each step, because the client
// replaces an unsent extension with the next extension, which would lower the count.
type jobCounter struct {
	job    cost.Workload
	client *redlock.Client
	clock  *clock.Skewed
	meter  *meter

	commands, reads int64 // what the nodes must have received so far
	extended        int64 // the scripts that the nodes have counted while a lock was held
}

func (c *jobCounter) run(ctx context.Context, name string) error {
	l, err := c.client.TryAcquire(ctx, name, c.job.TTL)
	if err != nil {
		return err
	}
	if err := c.awaitRound(ctx); err != nil {
		return err
	}

	before := c.meter.scripts
	if err := c.hold(ctx, l); err != nil {
		return err
	}
	c.extended += c.meter.scripts - before

	if err := l.Release(ctx); err != nil {
		return err
	}
	return c.awaitRound(ctx)
}

// hold advances the clock to the start of the lock's watch, and then to each extension.
func (c *jobCounter) hold(ctx context.Context, l *redlock.Lock) error {
	if c.job.IsWatched() {
		c.clock.Step(lease.FirstRepair)
		c.reads += int64(len(c.meter.fleet.Nodes))
		if err := c.meter.expectReads(ctx, c.reads); err != nil {
			return err
		}
	}

	for range c.job.Extensions() {
		c.clock.Step(c.job.Every())
		time.Sleep(2 * time.Millisecond) // the script skips PEXPIRE unless the key's TTL has decreased
		if err := l.Extend(ctx, c.job.TTL); err != nil {
			return err
		}
		if err := c.awaitRound(ctx); err != nil {
			return err
		}
	}
	return nil
}

// awaitRound waits until every node has received one more lock command.
func (c *jobCounter) awaitRound(ctx context.Context) error {
	c.commands += int64(len(c.meter.fleet.Nodes))
	return c.meter.expect(ctx, c.commands)
}

// countFailures counts the commands of attempts to acquire a lock that another client holds.
func countFailures(ctx context.Context, f *fleet.Fleet, attempts int) (tally, error) {
	holder, err := openEager(ctx, f, &redlock.Options{Clock: steppedClock(), NodeTimeout: countTimeout})
	if err != nil {
		return tally{}, err
	}
	defer holder.Close()
	const name = "taken"
	if _, err := holder.TryAcquire(ctx, name, time.Hour); err != nil {
		return tally{}, err
	}
	everywhere, err := pollUntil(ctx, countTimeout, func() (bool, error) {
		keys, err := f.Keys()
		return keys == len(f.Nodes), err
	})
	if err != nil {
		return tally{}, err
	}
	if !everywhere {
		return tally{}, fmt.Errorf("a lock did not reach all nodes within %v", countTimeout)
	}

	client, err := openEager(ctx, f, &redlock.Options{NodeTimeout: countTimeout})
	if err != nil {
		return tally{}, err
	}
	defer client.Close()
	m, err := startMeter(f)
	if err != nil {
		return tally{}, err
	}
	defer m.close()
	for range attempts {
		if _, err := client.TryAcquire(ctx, name, exampleJob.TTL); !errors.Is(err, redlock.ErrHeld) {
			return tally{}, fmt.Errorf("acquiring a held lock did not return ErrHeld: %w", err)
		}
	}
	t, err := m.end(ctx, client)
	t.released = m.scripts
	return t, err
}
