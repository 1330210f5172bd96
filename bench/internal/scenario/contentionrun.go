package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/raw"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/wait"
)

// A contentionRun measures all cases of one topology.
type contentionRun struct {
	*Env
	topology *topology
	nodes    []fleet.Node
	addrs    []string   // addresses of the nodes, or of their latency proxies
	baseline *raw.Fleet // measures the round-trip time
	results  *table     // samples for the current number of waiters
	locks    int        // number of lock names used
}

// measureContention runs every case of a topology. The clients alternate within each round.
func (e *Env) measureContention(ctx context.Context, t *topology, clients []contender.Contender) error {
	r := &contentionRun{Env: e, topology: t}
	var cleanups cleanup
	defer cleanups.run()
	if err := r.start(ctx, &cleanups); err != nil {
		return err
	}
	for _, w := range t.waiters {
		r.results = new(table)
		measured := without(clients, func(c contender.Contender) bool { return c.MaxWaiters > 0 && w.number() > c.MaxWaiters })
		err := inRounds(e, fmt.Sprintf("waiters: %v, ", w), measured, func(c contender.Contender, _ trial) error {
			return r.measureWithRetries(ctx, &c, w)
		})
		if err != nil {
			return err
		}
		for _, hold := range t.holds {
			e.Add(r.results.samplesOf(caseOf(w, hold))...)
			e.Add(r.results.againstBestPeer(w, hold)...)
			e.Add(r.results.againstRedsync(w, hold, t.lead)...)
		}
	}
	return nil
}

// start starts the nodes and their proxies, and adds their stop functions to cleanups.
func (r *contentionRun) start(ctx context.Context, cleanups *cleanup) error {
	f, err := fleet.Start(ctx, r.Kind, 5)
	if err != nil {
		return err
	}
	cleanups.add(f.Close)
	r.nodes = f.Nodes
	for _, addr := range f.Addrs() {
		if r.topology.rtt > 0 {
			var stop func() error
			if addr, stop, err = fleet.AddLatency(addr, r.topology.rtt); err != nil {
				return err
			}
			cleanups.add(stop)
		}
		r.addrs = append(r.addrs, addr)
	}
	if r.baseline, err = raw.Dial(r.addrs); err != nil {
		return err
	}
	cleanups.add(r.baseline.Close)
	return nil
}

// roundTrip returns the median round-trip time, and pauses for the given time before each request.
// The round trip is measured again for each case, because a machine's speed can change within
// minutes.
func (r *contentionRun) roundTrip(ctx context.Context, idle time.Duration) (time.Duration, error) {
	trips := make([]time.Duration, 31)
	for i := range trips {
		if err := wait.For(ctx, idle); err != nil {
			return 0, err
		}
		began := time.Now()
		r.baseline.Acquire("trip", time.Millisecond)
		trips[i] = time.Since(began)
	}
	slices.Sort(trips)
	return trips[len(trips)/2], nil
}

// measureWithRetries measures one round of a client. If a peer fails three times, its round is
// omitted and the scenario continues.
func (r *contentionRun) measureWithRetries(ctx context.Context, c *contender.Contender, w waiters) error {
	for range 3 {
		err := r.measure(ctx, c, w)
		if err == nil || c.Ours || ctx.Err() != nil {
			return err
		}
		r.warn("waiters: %v, %v: %v", w, c, err)
	}
	return nil
}

func (r *contentionRun) measure(ctx context.Context, c *contender.Contender, w waiters) error {
	group, err := w.start(c, r.addrs, r.topology.processes)
	if err != nil {
		return err
	}
	defer group.Close()
	nodes := r.nodes
	if c.Nodes > 0 {
		nodes = nodes[:c.Nodes]
	}
	for _, hold := range r.topology.holds {
		r.locks++ // a new name, in case the previous client left keys behind
		result, err := compete(ctx, nodes, group, fmt.Sprint("wanted-", r.locks), hold, r.phases(c, w, hold))
		if err != nil {
			return err
		}
		if c.Ours && result.stats.Grants == 0 {
			return errors.New("no waiter acquired the lock")
		}
		if result.trip, err = r.roundTrip(ctx, hold); err != nil {
			return err
		}
		r.add(c, w, hold, result)
	}
	return nil
}

// phases returns durations long enough for every waiter to get the lock three times.
func (r *contentionRun) phases(c *contender.Contender, w waiters, hold time.Duration) phases {
	handoff := hold + 2*r.topology.rtt + time.Millisecond
	counts := max(300*time.Millisecond, 25*handoff)
	if c.Ours {
		counts = max(counts, checkedCountPeriod)
	}
	if r.Quick {
		return phases{200 * time.Millisecond, 200 * time.Millisecond, counts}
	}
	cycle := time.Duration(w.number()) * handoff
	return phases{500 * time.Millisecond, max(1500*time.Millisecond, cycle*33/10), counts}
}

func caseOf(w waiters, hold time.Duration) []report.Param {
	return []report.Param{report.P("waiters", w), report.P("hold", hold)}
}

// add records one round of a client. Predictions and targets apply only to our client.
func (r *contentionRun) add(c *contender.Contender, w waiters, hold time.Duration, result *contentionResult) {
	add := func(quantity string, unit report.Unit, v float64, want *report.Want) {
		if !c.Ours {
			want = nil
		}
		r.results.add(c.Name, caseOf(w, hold), quantity, unit, v, want)
	}
	f := &result.stats
	rate := float64(f.Grants) / result.took.Seconds()
	add(locksPerSecond, report.Rate, rate, nil)
	if hold > 0 {
		var target *report.Want
		if hold == 20*time.Millisecond {
			target = report.Target(report.AtLeast, 80)
		}
		add("of the ideal", report.Percent, 100*rate*hold.Seconds(), target)
	}
	commands, repeated, listening := result.commandsPerLock()
	limit := report.Max(w.commandLimit() + w.queueNodeExtra()/float64(len(result.counts)))
	if c.Ours && r.topology.rtt > 0 { // the cost model omits the repeated rounds of early attempts
		add("commands a lock and node", report.Number, commands, nil)
		add("without repeated rounds", report.Number, commands-repeated, limit)
	} else {
		add("commands a lock and node", report.Number, commands, limit)
	}
	if c.Ours {
		perLock := result.took / time.Duration(max(f.Grants, 1))
		add("formula", report.Number, w.formula(len(result.counts), perLock), nil)
	}
	add("beside them", report.Number, listening, nil)
	if len(f.Handoffs) > 0 {
		p50 := f.Handoffs[len(f.Handoffs)/2]
		cycle := time.Duration(w.number()) * (hold + p50)
		add("handover p50", report.Time, micros(p50), nil)
		add("p50 in round trips", report.Number, float64(p50)/float64(result.trip), report.Target(report.AtMost, 3))
		add("handover p99", report.Time, micros(f.Handoffs[len(f.Handoffs)*99/100]), nil)
		add(longestWait, report.Time, micros(f.LongestWait), nil)
		add("longest in turns", report.Number, float64(f.LongestWait)/float64(cycle), report.Target(report.AtMost, 3))
	}
	add("fewest locks", report.Number, float64(f.PerWaiter[0]), nil)
	add("most locks", report.Number, float64(f.PerWaiter[len(f.PerWaiter)-1]), nil)
	add(failedCalls, report.Number, float64(f.Failed), nil)
}

const (
	locksPerSecond = "locks/s"
	longestWait    = "longest wait"
)

func micros(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1e3 }

// againstBestPeer returns our rate divided by that of the peer with the highest median, or
// nothing if there are no peers. An earlier build of our client is not a peer.
func (t *table) againstBestPeer(w waiters, hold time.Duration) []report.Sample {
	r, ok := t.againstBest(caseOf(w, hold), locksPerSecond, report.AtLeast, "")
	if !ok {
		return nil
	}
	r.Quantity = "locks/s / best other"
	if hold == 2*time.Millisecond {
		r.Want = report.Target(report.AtLeast, 1)
	}
	return []report.Sample{r}
}

// againstRedsync compares our rate and longest wait with the best of any redsync configuration.
// With 16 clients, the target for the rate ratio is the parameter lead, and the wait ratio should
// be at most 1. It returns nothing if lead is 0.
func (t *table) againstRedsync(w waiters, hold time.Duration, lead float64) []report.Sample {
	if lead == 0 {
		return nil
	}
	var ratios []report.Sample
	compare := func(quantity string, target *report.Want) {
		r, ok := t.againstBest(caseOf(w, hold), quantity, target.Relation, "redsync")
		if !ok {
			return
		}
		r.Quantity = quantity + " / best redsync"
		if w == (waiters{16, 1}) {
			r.Want = target
		}
		ratios = append(ratios, r)
	}
	compare(locksPerSecond, report.Target(report.AtLeast, lead))
	compare(longestWait, report.Target(report.AtMost, 1))
	return ratios
}

// againstBest divides our sample by the best sample of the peers whose names start with prefix.
// The best median is the highest for AtLeast, and otherwise the lowest. The result is false if
// either sample is missing, or if that median is 0.
func (t *table) againstBest(params []report.Param, quantity string, better report.Relation, prefix string) (report.Sample, bool) {
	ours := t.find(report.Ours, params, quantity)
	peers := slices.DeleteFunc(t.samplesOf(params), func(s report.Sample) bool {
		return s.Quantity != quantity || strings.HasPrefix(s.Subject, report.Ours) || !strings.HasPrefix(s.Subject, prefix)
	})
	if ours == nil || len(peers) == 0 {
		return report.Sample{}, false
	}
	byMedian := func(a, b report.Sample) int { return cmp.Compare(a.Median(), b.Median()) }
	best := slices.MinFunc(peers, byMedian)
	if better == report.AtLeast {
		best = slices.MaxFunc(peers, byMedian)
	}
	return ratio(ours, &best), best.Median() != 0
}
