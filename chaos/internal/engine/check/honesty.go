package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// A FaultCount counts how often a fault was injected, and how often its effect was verified.
type FaultCount struct{ Struck, Seen int }

// Activity counts what a run exercised, whichever lock it tested.
type Activity struct {
	Contended    int // calls during which another client held or requested the lock
	Grants       int // locks acquired
	GrantsHealed int // grants after the faults ended
	DuringFaults int // grants while a fault was active
	Faults       map[string]FaultCount
}

// Activity returns the activity of the run.
func (x *Index) Activity() Activity {
	a := Activity{Contended: x.Contended(), DuringFaults: x.GrantsDuringFaults(), Faults: map[string]FaultCount{}}
	for i := range x.HoldIntervals {
		if b := &x.HoldIntervals[i]; b.Grant {
			a.Grants++
			if x.Healed >= 0 && b.From >= x.Healed {
				a.GrantsHealed++
			}
		}
	}

	for i := range x.injected {
		e := &x.injected[i]
		f := a.Faults[e.Fault]
		f.Struck++
		if e.Seen {
			f.Seen++
		}
		a.Faults[e.Fault] = f
	}
	return a
}

// A Minimum is a count that a conclusive run must reach.
type Minimum struct {
	What      string // a plural noun, such as "grants"
	Want, Got int
}

// Honesty returns the reasons why a run is inconclusive, or nil if it has the minimum activity. It
// compares a, the run's [Index.Activity], with floors. The floors that an Activity has no count for
// concern our client only, and the caller passes them in more.
//
// A run that keeps the assumptions must also satisfy A1 as far as clocks were measured: if they
// drifted by more than the drift factor, the absence of findings says nothing about the guarantee.
func (x *Index) Honesty(floors history.Floors, a Activity, more ...Minimum) []string {
	var missing []string
	need := func(floor, got int, what string) {
		if got < floor {
			missing = append(missing, fmt.Sprintf("too few %s (%d, need %d)", what, got, floor))
		}
	}
	if !x.InOrder {
		missing = append(missing, "the events are not in chronological order")
	}

	seen := 0
	for _, f := range a.Faults {
		seen += f.Seen
	}
	need(floors.Attempts, x.Attempts, "attempts")
	if a.Grants < floors.Grants {
		missing = append(missing, x.timeoutAdvice()...)
	}
	need(floors.Grants, a.Grants, "grants")
	need(floors.Contended, a.Contended, "contended acquire calls")
	need(floors.Faults, seen, "verified faults")
	need(floors.DuringFaults, a.DuringFaults, "grants during faults")
	need(floors.Healed, a.GrantsHealed, "grants after the faults ended")
	for _, fault := range x.faultKinds() {
		need(floors.EachFault, a.Faults[fault].Seen, fmt.Sprintf("verified %s faults", fault))
	}
	for _, m := range more {
		need(m.Want, m.Got, m.What)
	}

	if floors.MeetsHolds {
		missing = append(missing, x.Harmless(false)...)
	}
	if x.Class != history.OutOfModel {
		if broken := x.rates(); broken != "" {
			missing = append(missing, broken)
		}
	}
	return missing
}

func (x *Index) faultKinds() []string {
	kinds := slices.Clone(x.Header.Faults)
	for i := range x.injected {
		kinds = append(kinds, x.injected[i].Fault)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// offsetError is the error of a measured clock offset on a busy machine. A longer NodeTimeout allows for more.
const offsetError = 50 * time.Millisecond

// rates checks assumption A1, that a client's clock runs at no less than 1-Drift times the rate of
// a node's clock. It returns a description of the violation, or "" if A1 held. It compares the
// fastest node with the slowest client of the whole run, after allowing for measurement noise. A
// clock that was never measured counts as accurate. Clock steps that the loss guard must tolerate
// do not count as drift.
func (x *Index) rates() string {
	type clock struct{ node, client int }
	noise := time.Microsecond // simulated clocks are rounded
	if !x.Exact {
		noise = max(x.Timeout, offsetError)
	}
	before := map[clock]*history.Event{}
	node, client, fastest, slowest := 1.0, 1.0, 0, 0
	for i := range x.Events {
		e := &x.Events[i]
		if e.Kind != history.Offset {
			continue
		}
		c := clock{e.Node, e.Client}
		b := before[c]
		before[c] = e
		if b == nil || x.HasMaskedStep(e.Node, history.Span{From: b.At, To: e.At}) {
			continue
		}
		passed, strayed := float64(max(e.At-b.At, 1)), e.Offset-b.Offset
		switch {
		case e.Node != 0 && strayed > noise:
			if rate := 1 + float64(strayed-noise)/passed; rate > node {
				node, fastest = rate, e.Node
			}
		case e.Node == 0 && strayed < -noise:
			if rate := 1 + float64(strayed+noise)/passed; rate < client {
				client, slowest = rate, e.Client
			}
		}
	}
	if client >= (1-x.Drift)*node*(1-1e-9) {
		return ""
	}
	return fmt.Sprintf("assumption A1 (clock drift) did not hold: the fastest node's clock (%s) ran at %.4f, the slowest client's (%s) at %.4f of real time, which exceeds the drift factor %v",
		known("node", fastest), node, known("client", slowest), client, x.Drift)
}

func known(what string, number int) string {
	if number == 0 {
		return what + "s not measured"
	}
	return fmt.Sprintf("%s %d", what, number)
}
