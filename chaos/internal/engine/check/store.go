package check

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
)

// Damage counts the incorrect writes to the store.
type Damage struct {
	Writes int
	// Stale counts the writes after their lock's expiry: a paused process broke assumption A4. No
	// lock can prevent this, so it is not a violation.
	Stale int
	// Lost counts the writes that overwrote updates that their writer had not read.
	Lost int
	// Violations are lost updates that no stale write explains, and writes under a token
	// that was never granted.
	Violations Findings
}

// Store finds lost updates: writes that are not based on the previous version (Based is not
// Version-1).
//
// Such a write overwrites every write between the version that it read and its own. A broken
// assumption A4 (no pause past the lock's expiry) explains the loss
//   - if the write is stale: its client wrote after it had lost the lock;
//   - or if all overwritten writes are stale.
//
// If the write and one of the overwritten writes both had a valid lock, two clients held the lock
// between the read and the write, which is a violation. See [history.Intervals.Late] for which
// writes are stale.
func (x *Index) Store() Damage {
	var d Damage
	for _, n := range x.Locks {
		x.storeOf(n, &d)
	}
	d.Violations.Sort()
	return d
}

func (x *Index) storeOf(n *history.Lock, d *Damage) {
	inTime := make([]int, len(n.Writes)) // the last non-stale write up to each index, or -1
	for i, at := range n.Writes {
		e := &x.Events[at]
		d.Writes++
		b := x.HoldIntervalOf(e)
		if b == nil || b.Name != n.Name {
			d.Violations.Add(writeFinding(e, nil, "wrote to %q with a token that it was never granted"))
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
			// The store itself is inconsistent, so further findings would be meaningless.
			d.Violations.Add(writeFinding(e, nil, fmt.Sprintf("wrote version %d of %%q, which does not follow the previous version", e.Version)))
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
			d.Violations.Add(writeFinding(e, nil, fmt.Sprintf("wrote version %d of %%q, based on %d, which is not in the history", e.Version, e.Based)))
		case inTime[i-1] >= first:
			other := &x.Events[n.Writes[inTime[i-1]]]
			d.Violations.Add(writeFinding(e, other, fmt.Sprintf("wrote version %d of %%q, based on %d, and overwrote version %d of %s, both with a valid lock",
				e.Version, e.Based, other.Version, history.Owner(other.Client))))
		}
	}
}

// writeFinding returns the finding for a write and the write that it overwrote. text is a format
// with a verb for the name.
func writeFinding(e, other *history.Event, text string) Finding {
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
