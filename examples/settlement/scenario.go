package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/examples/settlement/sandbox"
)

// errBroken means that the scenario did not go as expected.
var errBroken = errors.New("unexpected outcome")

// errDiffers means that the faults have changed the settlement.
var errDiffers = fmt.Errorf("%w: the faults changed the settlement", errBroken)

// longTTL is the TTL of locks that must not expire.
const longTTL = time.Hour

// timing holds the durations that differ between a real-time run and a test with simulated clocks.
type timing struct {
	ttl         time.Duration // lock TTL of the servers that are killed or paused
	nodeTimeout time.Duration
	skip        time.Duration // how far clocks advance after a server is killed or paused
}

// realTime waits for locks to expire. Its node timeout is generous because the masters
// share a machine with the servers.
var realTime = timing{ttl: 3 * time.Second, nodeTimeout: 500 * time.Millisecond}

const merchants = 40

var days = []string{"2026-06-28", "2026-06-29", "2026-06-30"}

// A scenario starts the servers and injects the faults.
type scenario struct {
	timing
	begin   time.Time
	out     *log.Logger
	masters *masters
	box     *sandbox.Sandbox
	servers []*server
}

// line prints an event with the elapsed time and the actor.
func (s *scenario) line(who, what string) {
	s.out.Printf("%6.2fs  %-9s %s", time.Since(s.begin).Seconds(), who, what)
}

// heading starts a section of the output.
func (s *scenario) heading(text string) { s.out.Printf("\n%s", text) }

// runScenario injects each fault in turn and then checks the settlement in the database.
func runScenario(ctx context.Context, out io.Writer, dsn string, times timing) error {
	m, err := startMasters(5)
	if err != nil {
		return err
	}
	defer m.stop() //nolint:errcheck // the process is about to exit
	box, err := sandbox.New(ctx, dsn, fmt.Sprintf("redlock_settlement_%d", os.Getpid()),
		sandbox.Size{Days: days, Merchants: merchants, Payments: 1000})
	if err != nil {
		return err
	}
	defer box.Remove()
	s := &scenario{timing: times, begin: time.Now(), out: log.New(out, "", 0), masters: m, box: box}
	defer func() {
		for _, server := range s.servers {
			server.end()
		}
	}()
	s.out.Printf("Settling %d days of 1000 payments in schema %s, with 5 Redis masters (quorum 3).", len(days), box.Schema)
	s.out.Print("Each day goes through the states deleting, deleted, registering and registered.")
	s.out.Print("fence is the lock's fencing token. The database rejects writes with an older token.")
	for _, stage := range []func(context.Context) error{s.crash, s.pause, s.twoHolders, s.totalLoss, s.verdict} {
		if err := stage(ctx); err != nil {
			return err
		}
	}
	return nil
}

// task returns the default task of a server.
func (s *scenario) task(name, day string) task {
	return task{
		DSN: s.box.DSN, Schema: s.box.Schema, Masters: s.masters.urls(), Name: name, Day: day,
		TTL: longTTL, NodeTimeout: s.nodeTimeout, Chunk: merchants / 4,
	}
}

// crash kills a server between two steps. The next server must resume at the second step.
func (s *scenario) crash(ctx context.Context) error {
	s.heading("Fault 1: a server is killed between two steps. The next server must resume its work.")
	t := s.task("server-1", days[0])
	t.WaitAt, t.TTL = "deleted", s.ttl
	first, err := s.start(t)
	if err != nil {
		return err
	}
	if err := first.until(ctx, "deleted"); err != nil {
		return err
	}
	if err := first.Kill(); err != nil {
		return err
	}
	s.line("server-1", fmt.Sprintf("killed (SIGKILL); its lock expires within %v", s.ttl))
	s.masters.advance(s.skip)
	second, err := s.start(s.task("server-2", days[0]))
	if err != nil {
		return err
	}
	return errors.Join(second.until(ctx, "registered", "deleting"), second.until(ctx, "finished"))
}

// pause stops a server just before a write, and resumes it after the next server has finished.
func (s *scenario) pause(ctx context.Context) error {
	s.heading("Fault 2: a server is paused until its lock expires. The database must reject its late write.")
	t := s.task("server-1", days[1])
	t.WaitAt, t.TTL, t.Unaware = "writing rows", s.ttl, true
	t.Chunk = merchants // a single write
	t.Skip = s.skip
	first, err := s.start(t)
	if err != nil {
		return err
	}
	if err := first.until(ctx, "writing rows"); err != nil {
		return err
	}
	if err := errors.Join(first.Pause(), first.proceed()); err != nil {
		return err
	}
	s.line("server-1", "paused (SIGSTOP) just before its write")
	s.masters.advance(s.skip)
	if err := s.correct(ctx, days[1]); err != nil {
		return err
	}
	second, err := s.start(s.task("server-3", days[1]))
	if err != nil {
		return err
	}
	if err := second.until(ctx, "finished"); err != nil {
		return err
	}
	s.line("server-1", "resumed (SIGCONT)")
	if err := first.Resume(); err != nil {
		return err
	}
	return first.until(ctx, "rejected by the database", "registered", "finished")
}

// twoHolders makes a majority of the masters lose a held lock, so that two servers work
// concurrently.
func (s *scenario) twoHolders(ctx context.Context) error {
	s.heading("Fault 3: Redis silently loses the lock, so two servers hold it. Only the newer holder may finish the day.")
	var holders []*server
	for _, name := range []string{"server-1", "server-2"} {
		t := s.task(name, days[2])
		t.WaitAt = "writing rows"
		holder, err := s.start(t)
		if err != nil {
			return err
		}
		if err := holder.until(ctx, "writing rows"); err != nil {
			return err
		}
		holders = append(holders, holder)
		if len(holders) == 1 {
			s.masters.loseData(3)
			s.line("redis", "3 of 5 masters lost their data")
		}
	}
	older, newer := holders[0], holders[1]
	if err := older.proceed(); err != nil {
		return err
	}
	if err := older.until(ctx, "stale fencing token", "registered"); err != nil {
		return err
	}
	if err := newer.proceed(); err != nil {
		return err
	}
	return errors.Join(newer.until(ctx, "registered"), newer.until(ctx, "finished"),
		older.until(ctx, "finished", "registered")) // it reacquires the lock and finds the day done
}

// totalLoss deletes all fencing counters before a rerun. The server's clock is behind, so its
// first token is too low, and it must call RaiseFence.
func (s *scenario) totalLoss(ctx context.Context) error {
	s.heading("Fault 4: Redis loses all fencing counters before a rerun. The server must restore them.")
	if err := s.correct(ctx, days[2]); err != nil {
		return err
	}
	s.masters.loseData(len(s.masters.nodes))
	s.line("redis", "all masters lost their data; the clock of server-3 is a day behind")
	t := s.task("server-3", days[2])
	t.Again, t.Behind = true, 24*time.Hour
	third, err := s.start(t)
	if err != nil {
		return err
	}
	return errors.Join(third.until(ctx, "stale fencing token", "registered"),
		third.until(ctx, "registered"), third.until(ctx, "finished"))
}

// correct changes one payment of the day, so that a stale write would change the result.
func (s *scenario) correct(ctx context.Context, day string) error {
	s.line("operator", "corrected a payment of "+day)
	_, err := s.box.Exec(ctx, `UPDATE payment SET amount = amount + 100000
WHERE id = (SELECT min(id) FROM payment WHERE day = $1)`, day)
	return err
}

// verdict compares the tables with those of a run without faults.
func (s *scenario) verdict(ctx context.Context) error {
	s.heading("Comparison: one server settles the same payments without faults.")
	serial, err := s.box.Copy(ctx)
	if err != nil {
		return err
	}
	defer serial.Remove()
	for _, day := range days {
		t := s.task("server-4", day)
		t.Schema = serial.Schema
		if err := t.settle(ctx, clock.System(), slog.New(slog.DiscardHandler)); err != nil {
			return err
		}
	}
	want, err := serial.Result(ctx)
	if err != nil {
		return err
	}
	got, err := s.box.Result(ctx)
	if err != nil {
		return err
	}
	s.line("", fmt.Sprintf("without faults: %v", want))
	s.line("", fmt.Sprintf("with faults:    %v", got))
	if got != want {
		return errDiffers
	}
	return nil
}
