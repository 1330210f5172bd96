package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/raw"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// A ring is an arena at work.
type ring struct {
	*Env
	arena *arena
	fleet *fleet.Fleet
	addrs []string       // at which clients reach the nodes
	stops []func() error // end what is between clients and nodes
	limit *raw.Fleet     // what round trips are measured with
	table *table
	locks int // names that were used
}

// openRing starts the nodes of an arena. The caller must call close, also after an error.
func (e *Env) openRing(ctx context.Context, a *arena) (*ring, error) {
	r := &ring{Env: e, arena: a}
	f, err := fleet.Start(ctx, e.Kind, 5)
	if err != nil {
		return r, err
	}
	r.fleet, r.stops = f, []func() error{f.Close}
	for _, addr := range f.Addrs() {
		if a.away > 0 {
			var stop func() error
			if addr, stop, err = fleet.Far(addr, a.away); err != nil {
				return r, err
			}
			r.stops = append(r.stops, stop)
		}
		r.addrs = append(r.addrs, addr)
	}
	if r.limit, err = raw.Dial(r.addrs); err != nil {
		return r, err
	}
	r.stops = append(r.stops, r.limit.Close)
	return r, nil
}

func (r *ring) close() {
	for _, stop := range slices.Backward(r.stops) {
		_ = stop()
	}
}

// fight measures all that the arena has to show. The clients take turns.
func (r *ring) fight(ctx context.Context, clients, others []contender.Contender) error {
	for _, w := range r.arena.waiters {
		r.table = newTable(nil)
		for range max(r.Rounds/2, 1) { // one takes up to ten seconds for a row
			for i := range clients {
				if err := r.invite(ctx, &clients[i], w, r.arena.holds); err != nil {
					return err
				}
			}
			for i := range others {
				if err := r.invite(ctx, &others[i], w, shortHold); err != nil {
					return err
				}
			}
		}
		for _, hold := range r.arena.holds {
			r.compare(w, hold)
			r.Add(r.table.under(caseOf(w, hold))...)
		}
	}
	return nil
}

// trip returns what a round trip takes now, after a pause. A machine may be twice as fast a
// minute later.
func (r *ring) trip(ctx context.Context, after time.Duration) (time.Duration, error) {
	trips := make([]time.Duration, 31)
	for i := range trips {
		if err := pause(ctx, after); err != nil {
			return 0, err
		}
		began := time.Now()
		r.limit.Acquire("trip", time.Millisecond)
		trips[i] = time.Since(began)
	}
	slices.Sort(trips)
	return trips[len(trips)/2], nil
}

// invite measures one client. Another's that fails three times has no row: what was measured
// before is not lost for that.
func (r *ring) invite(ctx context.Context, c *contender.Contender, w waiters, holds []time.Duration) error {
	for range 3 {
		err := r.enter(ctx, c, w, holds)
		if err == nil || c.Ours || ctx.Err() != nil {
			return err
		}
		r.Say("%v", err)
	}
	return nil
}

// enter measures one client.
func (r *ring) enter(ctx context.Context, c *contender.Contender, w waiters, holds []time.Duration) error {
	r.Say("%s: %v waiting, %s", r.arena.name, w, c.Name)
	crowd, err := w.start(c, r.addrs, r.arena.apart)
	if err != nil {
		return fmt.Errorf("%s: %w", c.Name, err)
	}
	defer crowd.Close()
	nodes := r.fleet.Nodes
	if c.Nodes > 0 {
		nodes = nodes[:c.Nodes]
	}
	for _, hold := range holds {
		r.locks++
		// What another client may have left behind keeps nobody out.
		result, err := compete(ctx, nodes, crowd, fmt.Sprint("wanted-", r.locks), hold, r.phases(w, hold))
		if err != nil {
			return fmt.Errorf("%s, %v waiting: %w", c.Name, w, err)
		}
		if c.Ours && result.figures.Grants == 0 {
			return fmt.Errorf("%s, %v waiting: nobody got the lock", c.Name, w)
		}
		if result.trip, err = r.trip(ctx, hold); err != nil {
			return err
		}
		r.add(c, w, hold, result)
	}
	return nil
}

// phases returns times that are long enough for more than three turns of everybody.
func (r *ring) phases(w waiters, hold time.Duration) phases {
	handover := hold + 2*r.arena.away + time.Millisecond
	counts := max(300*time.Millisecond, 25*handover)
	if r.Quick {
		return phases{200 * time.Millisecond, 200 * time.Millisecond, counts}
	}
	turn := time.Duration(w.number()) * handover
	return phases{500 * time.Millisecond, max(1500*time.Millisecond, turn*33/10), counts}
}

func caseOf(w waiters, hold time.Duration) []report.Param {
	return []report.Param{report.P("waiters", w), report.P("hold", hold)}
}

// add adds what was measured of a client. Of the others' nothing is predicted.
func (r *ring) add(c *contender.Contender, w waiters, hold time.Duration, result *contest) {
	add := func(quantity string, unit report.Unit, v float64, want *report.Want) {
		if !c.Ours {
			want = nil
		}
		r.table.add(c.Name, caseOf(w, hold), quantity, unit, v, want)
	}
	f := &result.figures
	rate := float64(f.Grants) / result.took.Seconds()
	add(locksASecond, report.Rate, rate, nil)
	if hold > 0 {
		var aim *report.Want
		if hold == 20*time.Millisecond {
			aim = report.Aim(report.AtLeast, 80)
		}
		add("of the ideal", report.Percent, 100*rate*hold.Seconds(), aim)
	}
	commands, listening := result.price()
	add("commands a lock and node", report.Number, commands, report.Max(w.most()+w.queued()/float64(len(result.counts))))
	if c.Ours {
		add("formula", report.Number, w.formula(len(result.counts)), nil)
	}
	add("beside them", report.Number, listening, nil)
	if len(f.Handovers) > 0 {
		p50 := f.Handovers[len(f.Handovers)/2]
		turn := time.Duration(w.number()) * (hold + p50)
		add("handover p50", report.Time, micros(p50), nil)
		add("p50 in round trips", report.Number, float64(p50)/float64(result.trip), report.Aim(report.AtMost, 3))
		add("handover p99", report.Time, micros(f.Handovers[len(f.Handovers)*99/100]), nil)
		add("longest wait", report.Time, micros(f.Longest), nil)
		add("longest in turns", report.Number, float64(f.Longest)/float64(turn), report.Aim(report.AtMost, 3))
	}
	add("fewest locks", report.Number, float64(f.Each[0]), nil)
	add("most locks", report.Number, float64(f.Each[len(f.Each)-1]), nil)
	add("failed", report.Number, float64(f.Failed), nil)
}

const locksASecond = "locks/s"

func micros(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1e3 }

// compare adds how our rate compares with that of the fastest other client. An earlier build
// of ours does not count.
func (r *ring) compare(w waiters, hold time.Duration) {
	ours, best := r.table.find(Ours.Name, caseOf(w, hold), locksASecond), 0.0
	for _, s := range r.table.under(caseOf(w, hold)) {
		if s.Quantity == locksASecond && !strings.HasPrefix(s.Subject, Ours.Name) {
			best = max(best, s.Median())
		}
	}
	if ours == nil || best == 0 {
		return
	}
	var aim *report.Want
	if hold == 2*time.Millisecond {
		aim = report.Aim(report.AtLeast, 1)
	}
	r.table.add(Ours.Name, caseOf(w, hold), "locks/s / best other", report.Ratio, ours.Median()/best, aim)
}
