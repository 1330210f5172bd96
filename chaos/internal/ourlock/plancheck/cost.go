package plancheck

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// knownAfter is the time that contenders for a lock need to detect each other.
const knownAfter = time.Second

// Costs reports a finding if the nodes received more than Header.MaxCost commands per node and
// grant. It counts the commands from one second into the run until the faults ended.
func (x *Checker) Costs() (wrong check.Findings) {
	var first, last *history.Event
	for i := range x.Events {
		if e := &x.Events[i]; e.Kind == history.Served && e.At >= knownAfter && (x.Healed < 0 || e.At <= x.Healed) {
			if first == nil {
				first = e
			}
			last = e
		}
	}
	if x.lacks(need{x.MaxCost != 0, unlimited}, need{first != last, "commands were not counted"}) {
		return check.Findings{}
	}
	grants := 0
	for i := range x.HoldIntervals {
		if b := &x.HoldIntervals[i]; b.Grant && b.From > first.At && b.From <= last.At {
			grants++
		}
	}
	commands := float64(last.Count-first.Count) / float64(x.Nodes)
	if commands > x.MaxCost*float64(grants) {
		wrong.Add(check.Finding{
			Check: CheckCost, From: first.At, To: last.At,
			Text: fmt.Sprintf("a node received %.0f commands for %d grants, want at most %v per grant", commands, grants, x.MaxCost),
		})
	}
	return wrong
}
