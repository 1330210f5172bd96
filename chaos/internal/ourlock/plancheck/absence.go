package plancheck

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// missedInARow is the number of consecutive grants without a node that causes a finding.
const missedInARow = 3

// Absences finds healthy nodes that a client has stopped using: three consecutive grants did not
// set a key on the node, although no other key blocked it. A client retries a slow node within one
// second, so the check applies only after a second without faults. It needs Header.Watched and
// Header.Quick.
func (x *Checker) Absences() (wrong check.Findings) {
	if x.lacks(x.exact(), x.watched(), x.quick(), need{x.Class != history.OutOfModel, "the plan breaks an assumption"}) {
		return check.Findings{}
	}
	isCalm := x.calm(time.Second + 2*x.Timeout)
	set, keys := map[place]bool{}, x.keysByPlace()
	for i := range x.Events {
		if e := &x.Events[i]; e.Kind == history.Kept {
			set[place{e.Node, e.Token}] = true
		}
	}
	type use struct{ client, node int }
	missed := map[use]int{}
	for i := range x.HoldIntervals {
		b := &x.HoldIntervals[i]
		asked := history.Span{From: b.Asked, To: b.From}
		for node := 1; node <= x.Nodes && b.Grant; node++ {
			u := use{b.Client, node}
			switch {
			case set[place{node, b.Token}], !isCalm(b.Client, asked):
				missed[u] = 0
				continue
			case x.callOf(b).Ticket != "":
				continue // Resume stores its key only on nodes that had the ticket's key
			case keys[place{node, b.Name}].Count(asked) > 0:
				continue // another key blocked the node
			}
			if missed[u]++; missed[u] == missedInARow {
				wrong.Add(check.Finding{
					Check: CheckUpkeep, Name: b.Name, From: b.From, To: b.To, Clients: []int{b.Client}, Tokens: []string{b.Token},
					Text: fmt.Sprintf("%s was granted %d locks in a row without node %d, although that node was healthy", history.Owner(b.Client), missedInARow, node),
				})
			}
		}
	}
	return wrong
}

func (x *Checker) keysByPlace() overlays[place] {
	by := overlays[place]{}
	for _, k := range x.Keys() {
		by.add(place{k.Node, k.Name}, k.Span)
	}
	by.sort()
	return by
}

// reusedNodes counts how often a client set a key on a node after a fault of that node had ended.
// It counts at most one key per fault, and ignores instantaneous faults.
func (x *Checker) reusedNodes() (count int) {
	away := map[int]time.Duration{} // when the last fault ended, for nodes not used since then
	next := 0
	byEnd := slices.Clone(x.Faults)
	slices.SortFunc(byEnd, func(a, b history.Episode) int { return cmp.Compare(a.To, b.To) })
	for i := range x.Events {
		e := &x.Events[i]
		for ; next < len(byEnd) && byEnd[next].To < e.At; next++ {
			if f := &byEnd[next]; f.Node != 0 && f.To > f.From {
				away[f.Node] = f.To
			}
		}
		if _, was := away[e.Node]; was && e.Kind == history.Kept {
			delete(away, e.Node)
			count++
		}
	}
	return count
}
