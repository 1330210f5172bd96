package check

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
)

// Damage is what writes under locks did to the store.
type Damage struct {
	Writes int
	// Stale counts the writes that came after the end of their lock: assumption A4 was
	// broken by a process that was stopped. No lock can prevent this, so it is no violation.
	Stale int
	// Lost counts the writes that overwrote updates that their writer had not read.
	Lost int
	// Violations are lost updates that no stale write explains, and writes under a token
	// that was never granted.
	Violations Findings
}

// Store looks for lost updates: writes of a version that do not build on the one
// before (Based is not Version-1).
//
// A write that loses updates overwrites the writes between the version that it had read and
// its own. A broken A4 explains this
//   - if the write is stale: its client wrote after it had lost the lock;
//   - or if all writes in between are stale: they should not have been written.
//
// If the write and one of those in between were both in time, then both clients held the lock
// between the read and the write: a violation. See [history.Intervals.Late] for which writes
// are stale.
func Store(h *history.History) Damage { return newIndex(h).store() }

func (x *index) store() Damage {
	var d Damage
	for _, n := range x.Locks {
		x.storeOf(n, &d)
	}
	d.Violations.sort()
	return d
}

func (x *index) storeOf(n *history.Lock, d *Damage) {
	inTime := make([]int, len(n.Writes)) // the latest write in time, up to and including this one; -1: none
	for i, at := range n.Writes {
		e := &x.Events[at]
		d.Writes++
		b := x.BeliefOf(e)
		if b == nil || b.Name != n.Name {
			d.Violations.add(func() Finding { return writing(e, nil, "wrote to %q with a token that it was never granted") })
		}
		inTime[i] = i
		if x.Late(e) > 0 {
			d.Stale++
			inTime[i] = -1
			if i > 0 {
				inTime[i] = inTime[i-1]
			}
		}
		before := e.Version - 1
		if i > 0 && x.Events[n.Writes[i-1]].Version != before {
			// The store itself is broken, so what follows from it means nothing.
			d.Violations.add(func() Finding {
				return writing(e, nil, fmt.Sprintf("wrote version %d of %%q, which does not follow the previous version", e.Version))
			})
			continue
		}
		if e.Based == before {
			continue
		}
		d.Lost++
		if inTime[i] != i {
			continue
		}
		first := max(i-(before-e.Based), 0) // the first write that was overwritten
		switch {
		case e.Based > before || before-e.Based > i:
			d.Violations.add(func() Finding {
				return writing(e, nil, fmt.Sprintf("wrote version %d of %%q, based on %d, which is not in the history", e.Version, e.Based))
			})
		case inTime[i-1] >= first:
			other := &x.Events[n.Writes[inTime[i-1]]]
			d.Violations.add(func() Finding {
				return writing(e, other, fmt.Sprintf("wrote version %d of %%q, based on %d, and overwrote version %d of %s, both with a valid lock",
					e.Version, e.Based, other.Version, history.Owner(other.Client)))
			})
		}
	}
}

// writing makes the finding about a write, and the one that it overwrote. text
// has a verb for the name.
func writing(e, other *history.Event, text string) Finding {
	f := Finding{
		Check: CheckStore, Name: e.Name, From: e.At, To: e.At,
		Clients: []int{e.Client}, Tokens: []string{e.Token},
		Text: history.Owner(e.Client) + " " + fmt.Sprintf(text, e.Name),
	}
	if other != nil {
		f.From = other.At
		f.Clients, f.Tokens = append(f.Clients, other.Client), append(f.Tokens, other.Token)
	}
	return f
}
