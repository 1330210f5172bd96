package plancheck

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Rates compares the grants during periods without faults (Calm) with the grants during faults on a
// minority of the nodes (Struck).
type Rates struct {
	CalmGrants, StruckGrants int
	CalmTime, StruckTime     time.Duration // counted from the first call until the faults ended
}

// Add adds the counts and times of other to r.
func (r *Rates) Add(other Rates) {
	r.CalmGrants += other.CalmGrants
	r.StruckGrants += other.StruckGrants
	r.CalmTime += other.CalmTime
	r.StruckTime += other.StruckTime
}

// MaxCost is the largest fraction of the grant rate that may be lost while a minority of the nodes
// is down or hangs.
const MaxCost = 0.2

// Cost returns the fraction by which the faults reduced the grant rate. It is negative if the rate
// was higher during faults. ok is false if CalmTime, StruckTime or CalmGrants is zero.
func (r Rates) Cost() (cost float64, ok bool) {
	if r.CalmGrants == 0 || r.CalmTime <= 0 || r.StruckTime <= 0 {
		return 0, false
	}
	calm := float64(r.CalmGrants) / r.CalmTime.Seconds()
	return 1 - float64(r.StruckGrants)/r.StruckTime.Seconds()/calm, true
}

// TooSlow reports whether the cost exceeds MaxCost by a statistically significant amount (three
// standard deviations). If the true cost is exactly MaxCost, about one run in 700 is a false
// positive.
func (r Rates) TooSlow() bool {
	if _, ok := r.Cost(); !ok {
		return false
	}
	struck := (1 - MaxCost) * r.StruckTime.Seconds()
	share := struck / (struck + r.CalmTime.Seconds()) // expected share of grants during faults
	n := float64(r.CalmGrants + r.StruckGrants)
	return float64(r.StruckGrants) < n*share-3*math.Sqrt(n*share*(1-share))
}

// GrantRate counts the grants during periods without faults, and during faults on at most N -
// quorum nodes. It ignores all other periods, including those with a client fault. The result is
// statistical, so Judge does not use it. A plan that kills or pauses a minority may require a Cost
// of at most MaxCost over several runs.
func GrantRate(h *history.History) Rates {
	x := NewChecker(h)
	from, to := x.End, x.End
	if len(x.Calls) > 0 {
		from = x.Calls[0].From
	}
	if x.Healed >= 0 {
		to = x.Healed
	}
	var r Rates
	nodes, elsewhere := map[int]int{}, 0 // active node faults by node, and other active faults
	var since time.Duration
	next := 0 // index into x.HoldIntervals
	pass := func(until time.Duration) {
		grants := 0
		for ; next < len(x.HoldIntervals) && x.HoldIntervals[next].From < until; next++ {
			if b := &x.HoldIntervals[next]; b.Grant && b.From >= from && b.From < to {
				grants++
			}
		}
		passed := max(min(until, to)-max(since, from), 0)
		since = until
		switch {
		case elsewhere > 0 || len(nodes) > h.Nodes-h.Quorum:
		case len(nodes) == 0:
			r.CalmTime += passed
			r.CalmGrants += grants
		default:
			r.StruckTime += passed
			r.StruckGrants += grants
		}
	}
	for _, c := range x.changes() {
		pass(c.at)
		if c.node == 0 {
			elsewhere += c.by
		} else if nodes[c.node] += c.by; nodes[c.node] == 0 {
			delete(nodes, c.node)
		}
	}
	pass(to)
	return r
}

// A change is the start (by = 1) or the end (by = -1) of a fault or a key on a node.
type change struct {
	at       time.Duration
	node, by int
}

func (x *Checker) changes() []change {
	var all []change
	for i := range x.Faults {
		e := &x.Faults[i]
		all = append(all, change{e.From, e.Node, 1}, change{e.To, e.Node, -1})
	}
	sortChanges(all)
	return all
}

// sortChanges sorts the changes by time. At equal times, starts come before ends.
func sortChanges(all []change) {
	slices.SortFunc(all, func(a, b change) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(b.by, a.by)) })
}
