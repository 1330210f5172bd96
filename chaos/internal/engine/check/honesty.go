package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A FaultCount counts how often a fault was injected, and how often its effect was verified.
type FaultCount struct{ Struck, Seen int }

// Honesty returns the reasons why a run is inconclusive, or nil if the run has the minimum activity
// that floors requires.
//
// A run that keeps the assumptions must also satisfy A1 as far as clocks were measured: if they
// drifted by more than the drift factor, the absence of findings says nothing about the guarantee.
func Honesty(h *history.History, floors history.Floors) []string {
	x := newIndex(h)
	var s Stats
	x.count(&s)
	s.Progress = x.liveness()
	return x.honesty(floors, &s)
}

func (x *index) faultKinds() []string {
	kinds := slices.Clone(x.Header.Faults)
	for i := range x.injected {
		kinds = append(kinds, x.injected[i].Fault)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

func (x *index) honesty(floors history.Floors, s *Stats) []string {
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
	for _, f := range s.Faults {
		seen += f.Seen
	}
	need(floors.Attempts, x.Attempts, "attempts")
	need(floors.Grants, s.Grants, "grants")
	need(floors.Contended, s.Contended, "contended acquire calls")
	need(floors.Faults, seen, "verified faults")
	need(floors.DuringFaults, s.DuringFaults, "grants during faults")
	need(floors.Healed, s.GrantsHealed, "grants after the faults ended")
	for _, fault := range x.faultKinds() {
		need(floors.EachFault, s.Faults[fault].Seen, fmt.Sprintf("verified %s faults", fault))
	}
	need(floors.Crashes, s.Progress.Judged, "recoveries from a holder's crash")
	need(floors.LossesWhileHeld, s.LossesWhileHeld, "data losses while a lock was held")
	need(floors.Extensions, s.Work.Extensions, "manual extensions")
	need(floors.Renewals, s.Work.Renewals, "keep-alive renewals")
	need(floors.Heals, s.Work.Heals, "repaired keys")
	need(floors.Returns, s.Work.Returns, "nodes reused after a fault")
	for i, floor := range floors.Mix.Counts() {
		need(floor, s.Mix.Counts()[i], history.MixLabels[i])
	}
	if floors.MeetsHolds {
		missing = append(missing, x.harmless(false)...)
	}
	if x.Class != history.OutOfModel {
		if broken := x.rates(); broken != "" {
			missing = append(missing, broken)
		}
	}
	return missing
}

// offsetError is the error of a measured clock offset on a busy machine. A longer NodeTimeout allows for more.
const offsetError = 50 * time.Millisecond

// rates checks assumption A1, that a client's clock runs at no less than 1-Drift times the rate of
// a node's clock. It returns a description of the violation, or "" if A1 held. It compares the
// fastest node with the slowest client of the whole run, after allowing for measurement noise. A
// clock that was never measured counts as accurate. Clock steps that the loss guard must tolerate
// do not count as drift.
func (x *index) rates() string {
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
		if b == nil || x.maskedSteps[e.Node].Meet(history.Span{From: b.At, To: e.At}) {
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

// count fills in the activity counts of s.
func (x *index) count(s *Stats) {
	s.Events, s.Names, s.Attempts = len(x.Events), len(x.Locks), len(x.Calls)
	s.Failed, s.Faults = map[string]int{}, map[string]FaultCount{}
	for i := range x.HoldIntervals {
		if b := &x.HoldIntervals[i]; b.Grant {
			s.Grants++
			if x.Healed >= 0 && b.From >= x.Healed {
				s.GrantsHealed++
			}
		}
	}
	for i := range x.Calls {
		if c := &x.Calls[i]; c.Outcome == history.Refused {
			s.Failed[c.Class]++
		}
	}
	for i := range x.injected {
		e := &x.injected[i]
		f := s.Faults[e.Fault]
		f.Struck++
		if e.Seen {
			f.Seen++
		}
		s.Faults[e.Fault] = f
	}
	s.Contended, s.DuringFaults = x.Contended(), x.GrantsDuringFaults()
	for i := range x.Events {
		s.Work.Follow(&x.Events[i])
		s.Mix.Follow(&x.Events[i])
	}
	s.Work.Returns = x.reusedNodes()
	s.LossesWhileHeld = x.lossesWhileHeld()
}

// lossesWhileHeld counts the faults that erased a node's keys or stepped its clock while a client
// held a lock.
func (x *index) lossesWhileHeld() (count int) {
	for i := range x.Faults {
		e := &x.Faults[i]
		held := func(b history.HoldInterval) bool { return b.From <= e.From && e.From < b.To }
		losesKeys := plan.LossOf(e.Fault) != plan.NoLoss || isClockStep(e)
		if losesKeys && slices.ContainsFunc(x.HoldIntervals, held) {
			count++
		}
	}
	return count
}
