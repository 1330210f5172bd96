package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A place identifies a key on a node, either by its token or by its lock name.
type place struct {
	node int
	of   string
}

// Heals checks how holders repair their key on nodes that have lost it. It finds
//   - a node that was missing the key during a successful extension and was not repaired; this
//     applies if Header.Quick is set and no fault is active around that time;
//   - a key that was repaired before a quorum had confirmed the extension, which could block
//     another holder.
//
// Only simulated clusters record requests and missing keys.
func (x *Checker) Heals() (wrong check.Findings) {
	if x.lacks(x.exact(), x.watched()) {
		return check.Findings{}
	}
	healed, kept := map[place][]time.Duration{}, map[string][]*history.Event{}
	lastMissing := map[place]*history.Event{}
	for i := range x.Events {
		switch e := &x.Events[i]; {
		case e.Kind == history.Missing:
			lastMissing[place{e.Node, e.Token}] = e
		case e.Kind == history.Kept:
			kept[e.Token] = append(kept[e.Token], e)
		case e.Kind == history.Prolongs && e.Text == history.AHeal:
			healed[place{e.Node, e.Token}] = append(healed[place{e.Node, e.Token}], e.At)
			// An attempt that the loss guard delays requests votes with the repair command. Such a
			// request may still be queued when the lock is granted, and is not a repair.
			if b := x.HoldIntervalOf(e); x.LossWindow > 0 && (b == nil || e.At <= b.From+x.Timeout) {
				continue
			}
			since := x.earliestExtension(e, lastMissing[place{e.Node, e.Token}])
			if n := confirmations(kept[e.Token], since); n < x.Quorum {
				wrong.Add(keyFinding(CheckUpkeep, e, fmt.Sprintf("node %%d had the key of token %%s repaired when only %d nodes had confirmed the extension", n)))
			}
		}
	}
	x.missedRepairs(healed, &wrong)
	wrong.Sort()
	return wrong
}

// earliestExtension returns a lower bound for the start of the extension that caused a repair.
// missing is the node's latest report that it lacks the key, or nil.
//
// On a link that loses messages, a request can be delayed by three timeouts: the token's previous
// request to that node waits for an earlier batch, that request times out, and the request itself
// waits for another batch. This can happen twice, first to the extension that finds the key missing
// and then to the repair.
func (x *Checker) earliestExtension(repair, missing *history.Event) time.Duration {
	longestWait := 3 * x.Timeout
	if missing != nil && repair.At-missing.At <= longestWait {
		return missing.At - longestWait
	}
	return repair.At - longestWait
}

// confirmations returns the number of nodes that have extended the key since the given time.
func confirmations(kept []*history.Event, since time.Duration) int {
	nodes := map[int]bool{}
	for _, e := range slices.Backward(kept) {
		if e.At < since {
			break
		}
		nodes[e.Node] = true
	}
	return len(nodes)
}

func (x *Checker) missedRepairs(healed map[place][]time.Duration, wrong *check.Findings) {
	if !x.Quick {
		return
	}
	isCalm := x.calm(2 * x.Timeout)
	missing := map[string][]*history.Event{} // by token
	for i := range x.Events {
		e := &x.Events[i]
		switch e.Kind {
		case history.Missing:
			missing[e.Token] = append(missing[e.Token], e)
		case history.Extended:
			for _, m := range missing[e.Token] {
				due := e.At + 2*x.Timeout
				b := x.HoldIntervalOf(e)
				if e.Class != history.OK || m.At < e.Called || b == nil || b.To <= due || !isCalm(e.Client, history.Span{From: e.Called, To: due}) {
					continue
				}
				if x.callOf(b).Set != 0 && m.At <= b.From+x.Timeout {
					continue // the reply may belong to an extension that AcquireAll abandoned
				}
				if slices.ContainsFunc(healed[place{m.Node, m.Token}], func(at time.Duration) bool { return at >= m.At && at <= due }) {
					continue
				}
				wrong.Add(keyFinding(CheckUpkeep, m, "node %d was missing the key of token %s when its lock was extended, and was not repaired"))
			}
			delete(missing, e.Token)
		}
	}
}
