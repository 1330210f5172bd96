package plancheck

import (
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// honesty returns the reasons why a run is inconclusive, or nil if the run has the minimum activity
// that floors requires. It adds the counts of our client's features to [check.Index.Honesty].
func (x *Checker) honesty(floors history.Floors, s *Stats) []string {
	more := []check.Minimum{
		{What: "recoveries from a holder's crash", Want: floors.Crashes, Got: s.Progress.Judged},
		{What: "data losses while a lock was held", Want: floors.LossesWhileHeld, Got: s.LossesWhileHeld},
		{What: "manual extensions", Want: floors.Extensions, Got: s.Work.Extensions},
		{What: "keep-alive renewals", Want: floors.Renewals, Got: s.Work.Renewals},
		{What: "repaired keys", Want: floors.Heals, Got: s.Work.Heals},
		{What: "nodes reused after a fault", Want: floors.Returns, Got: s.Work.Returns},
	}
	for i, floor := range floors.Mix.Counts() {
		more = append(more, check.Minimum{What: history.MixLabels[i], Want: floor, Got: s.Mix.Counts()[i]})
	}
	return x.Honesty(floors, s.Activity, more...)
}

// count fills in the activity counts of s.
func (x *Checker) count(s *Stats) {
	s.Activity = x.Activity()
	s.Attempts = len(x.Calls)

	for i := range x.Events {
		s.Work.Follow(&x.Events[i])
		s.Mix.Follow(&x.Events[i])
	}
	s.Work.Returns = x.reusedNodes()
	s.LossesWhileHeld = x.lossesWhileHeld()
}

// lossesWhileHeld counts the faults that erased a node's keys or stepped its clock while a client
// held a lock.
func (x *Checker) lossesWhileHeld() (count int) {
	for i := range x.Faults {
		e := &x.Faults[i]
		held := func(b history.HoldInterval) bool { return b.From <= e.From && e.From < b.To }
		losesKeys := plan.LossOf(e.Fault) != plan.NoLoss || check.IsClockStep(e)
		if losesKeys && slices.ContainsFunc(x.HoldIntervals, held) {
			count++
		}
	}
	return count
}
