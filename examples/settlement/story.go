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

// errBroken: something has come differently than the story says.
var errBroken = errors.New("the promise is broken")

// errDiffers means that the faults have changed the settlement.
var errDiffers = fmt.Errorf("%w: the results differ", errBroken)

// longTTL is the TTL of locks that must not expire.
const longTTL = time.Hour

// timing holds the durations that tie the story to the speed of the machine.
type timing struct {
	ttl         time.Duration // of the servers that are killed or stopped
	nodeTimeout time.Duration
	skip        time.Duration // how far clocks advance after a server is killed or stopped
}

// realTime waits for locks to expire. Its node timeout is generous because the masters
// share a machine with the servers.
var realTime = timing{ttl: 3 * time.Second, nodeTimeout: 500 * time.Millisecond}

const merchants = 40

var days = []string{"2026-06-28", "2026-06-29", "2026-06-30"}

// A story is what happens to the servers.
type story struct {
	timing
	begin   time.Time
	out     *log.Logger
	masters *masters
	box     *sandbox.Sandbox
	servers []*server
}

// line prints who does what.
func (s *story) line(who, what string) {
	s.out.Printf("%6.2fs  %-9s %s", time.Since(s.begin).Seconds(), who, what)
}

// tell tells the story on a database.
func tell(ctx context.Context, out io.Writer, dsn string, times timing) error {
	m, err := startMasters(5)
	if err != nil {
		return err
	}
	defer m.stop() //nolint:errcheck // the process ends
	box, err := sandbox.New(ctx, dsn, fmt.Sprintf("redlock_settlement_%d", os.Getpid()),
		sandbox.Size{Days: days, Merchants: merchants, Payments: 1000})
	if err != nil {
		return err
	}
	defer box.Remove()
	s := &story{timing: times, begin: time.Now(), out: log.New(out, "", 0), masters: m, box: box}
	defer func() {
		for _, server := range s.servers {
			server.end()
		}
	}()
	s.line("", fmt.Sprintf("5 masters, quorum 3; %d days of 1000 payments in schema %s; locks of servers that are struck run out after %v", len(days), box.Schema, s.ttl))
	for _, chapter := range []func(context.Context) error{s.death, s.sleep, s.twoHolders, s.oblivion, s.verdict} {
		if err := chapter(ctx); err != nil {
			return err
		}
	}
	return nil
}

// order returns what most servers have to do.
func (s *story) order(name, day string) order {
	return order{
		DSN: s.box.DSN, Schema: s.box.Schema, Masters: s.masters.urls(), Name: name, Day: day,
		TTL: longTTL, NodeTimeout: s.nodeTimeout, Chunk: merchants / 4,
	}
}

// death: a server dies between two steps, and the next one takes the second.
func (s *story) death(ctx context.Context) error {
	s.line("", "-- "+days[0]+": a server is killed between deleted and registering")
	o := s.order("server-1", days[0])
	o.WaitAt, o.TTL = "deleted", s.ttl
	first, err := s.start(o)
	if err != nil {
		return err
	}
	if err := first.until(ctx, "deleted"); err != nil {
		return err
	}
	if err := first.Kill(); err != nil {
		return err
	}
	s.line("server-1", "is killed; its lock runs out")
	s.masters.advance(s.skip)
	second, err := s.start(s.order("server-2", days[0]))
	if err != nil {
		return err
	}
	return errors.Join(second.until(ctx, "registered", "deleting"), second.until(ctx, "is done"))
}

// sleep: a server is stopped with a write on its way, which arrives when the next one is done.
func (s *story) sleep(ctx context.Context) error {
	s.line("", "-- "+days[1]+": a server stands still, and its write comes late")
	o := s.order("server-1", days[1])
	o.WaitAt, o.TTL, o.Unaware = "registers", s.ttl, true
	o.Chunk = merchants // a single write
	o.Skip = s.skip
	first, err := s.start(o)
	if err != nil {
		return err
	}
	if err := first.until(ctx, "registers"); err != nil {
		return err
	}
	if err := errors.Join(first.Pause(), first.proceed()); err != nil {
		return err
	}
	s.line("server-1", "is stopped (SIGSTOP), just before it writes what it has computed")
	s.masters.advance(s.skip)
	if err := s.correct(ctx, days[1]); err != nil {
		return err
	}
	second, err := s.start(s.order("server-3", days[1]))
	if err != nil {
		return err
	}
	if err := second.until(ctx, "is done"); err != nil {
		return err
	}
	s.line("server-1", "goes on (SIGCONT)")
	if err := first.Resume(); err != nil {
		return err
	}
	return first.until(ctx, "is refused", "registered", "is done")
}

// twoHolders: most masters forget a lock that is held, and two servers work at the same time.
func (s *story) twoHolders(ctx context.Context) error {
	s.line("", "-- "+days[2]+": Redis loses a majority, and two servers hold the lock")
	var holders []*server
	for _, name := range []string{"server-1", "server-2"} {
		o := s.order(name, days[2])
		o.WaitAt = "registers"
		holder, err := s.start(o)
		if err != nil {
			return err
		}
		if err := holder.until(ctx, "registers"); err != nil {
			return err
		}
		holders = append(holders, holder)
		if len(holders) == 1 {
			s.masters.forget(3)
			s.line("redis", "3 of 5 masters have lost their data")
		}
	}
	older, newer := holders[0], holders[1]
	if err := older.proceed(); err != nil {
		return err
	}
	if err := older.until(ctx, "refused, with a lock that is held", "registered"); err != nil {
		return err
	}
	if err := newer.proceed(); err != nil {
		return err
	}
	return errors.Join(newer.until(ctx, "registered"), newer.until(ctx, "is done"),
		older.until(ctx, "is done", "registered")) // it has waited, and found nothing left to do
}

// oblivion: all counters are lost, and a server whose clock is behind cannot make up for it.
func (s *story) oblivion(ctx context.Context) error {
	s.line("", "-- "+days[2]+" again, by hand")
	if err := s.correct(ctx, days[2]); err != nil {
		return err
	}
	s.masters.forget(len(s.masters.nodes))
	s.line("redis", "all masters have lost their data; the clock of server-3 is a day behind")
	o := s.order("server-3", days[2])
	o.Again, o.Behind = true, 24*time.Hour
	third, err := s.start(o)
	if err != nil {
		return err
	}
	return errors.Join(third.until(ctx, "refused, with a lock that is held", "registered"),
		third.until(ctx, "registered"), third.until(ctx, "is done"))
}

// correct changes a payment of a day.
func (s *story) correct(ctx context.Context, day string) error {
	s.line("", "a payment of "+day+" is corrected")
	_, err := s.box.Exec(ctx, `UPDATE payment SET amount = amount + 100000
WHERE id = (SELECT min(id) FROM payment WHERE day = $1)`, day)
	return err
}

// verdict compares the tables with those of a run to which nothing happens.
func (s *story) verdict(ctx context.Context) error {
	s.line("", "-- the same payments, settled by one server without any fault")
	serial, err := s.box.Copy(ctx)
	if err != nil {
		return err
	}
	defer serial.Remove()
	for _, day := range days {
		o := s.order("server-4", day)
		o.Schema = serial.Schema
		if err := o.settle(ctx, clock.System(), slog.New(slog.DiscardHandler)); err != nil {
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
	s.line("", fmt.Sprintf("in this story:  %v", got))
	if got != want {
		return errDiffers
	}
	return nil
}
