package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Absences finds healthy nodes that a client has stopped using: three consecutive grants left the
// node out, although no other key blocked it. A client retries a slow node within one second, so
// the check applies only after a second without faults, and only if the history is Watched and
// Quick.
func Absences(h *history.History) Findings { return newIndex(h).absences() }

// missedInARow is how many grants must have left a node out.
const missedInARow = 3

func (x *index) absences() (wrong Findings) {
	if x.lacks(x.exact(), x.watched(), x.quick(), need{x.Class != history.OutOfModel, "the plan breaks an assumption"}) {
		return Findings{}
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
	for i := range x.Beliefs {
		b := &x.Beliefs[i]
		asked := history.Span{From: b.Asked, To: b.From}
		for node := 1; node <= x.Nodes && b.Grant; node++ {
			u := use{b.Client, node}
			switch {
			case set[place{node, b.Token}], !isCalm(b.Client, asked):
				missed[u] = 0
				continue
			case x.callOf(b).Ticket != "":
				continue // Resume stores its key only on nodes that had the ticket's
			case keys[place{node, b.Name}].Count(asked) > 0:
				continue // another key was in the way
			}
			if missed[u]++; missed[u] == missedInARow {
				wrong.add(Finding{
					Check: CheckUpkeep, Name: b.Name, From: b.From, To: b.To, Clients: []int{b.Client}, Tokens: []string{b.Token},
					Text: fmt.Sprintf("%s was granted %d locks in a row without node %d, although that node was healthy", history.Owner(b.Client), missedInARow, node),
				})
			}
		}
	}
	return wrong
}

// keysByPlace returns when nodes had a key, by node and name.
func (x *index) keysByPlace() overlays[place] {
	by := overlays[place]{}
	for _, k := range x.Keys() {
		by.add(place{k.Node, k.Name}, k.Span)
	}
	by.sort()
	return by
}

// reusedNodes counts the lasting node faults after which a client set a key on the node before that
// node's next fault.
func (x *index) reusedNodes() (count int) {
	away := map[int]time.Duration{} // the end of the last fault of nodes that were not used since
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
