package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

const (
	// reconnectSpacing is how long a client may wait before it dials a node whose connection has ended.
	reconnectSpacing = 500 * time.Millisecond
	// repairTime is the longest gap between two nodes' outages that a client still counts as one outage.
	repairTime = 250 * time.Millisecond
	// noticeRounds is the number of NodeTimeouts within which a caller finds out about a holder.
	noticeRounds = 4
)

// Graces finds waiters that did not hold back. A call of Acquire that was waiting for a holder when a
// majority of the nodes went down must not succeed until Header.MinGrace after a quorum is up again.
//
// The history does not show what a client knows, so the check needs a call that cannot have missed the
// holder or the outage. The call must have overlapped one hold for the four NodeTimeouts before the
// outage, the outage must last 500 ms and a NodeTimeout, and no fault other than a restart may be active
// from a second before. The check needs simulated time and Header.Quick.
func (x *Checker) Graces() (wrong check.Findings) {
	if x.lacks(x.exact(), x.quick(), need{x.MinGrace > 0, earlierRelease}) {
		return check.Findings{}
	}

	subject := need{reason: "no waiter got the lock after the outage of a majority"}
	for _, outage := range x.evidentOutages() {
		before := history.Span{From: outage.From - noticeRounds*x.Timeout, To: outage.From}
		for i := range x.Calls {
			c := &x.Calls[i]
			if c.Outcome != history.Granted || c.To < outage.To || !x.awaitsHolder(c, before) {
				continue
			}
			subject.met = true
			if c.To < outage.To+x.MinGrace {
				wrong.Add(earlyGrant(c, outage, x.MinGrace))
			}
		}
	}

	x.lacks(subject)
	wrong.Sort()
	return wrong
}

// evidentOutages returns the outages of a majority in which every waiting client has failed to connect.
func (x *Checker) evidentOutages() []history.Span {
	return slices.DeleteFunc(x.majorityDown(x.restarts()), func(outage history.Span) bool {
		around := history.Span{From: outage.From - time.Second, To: outage.To + x.MinGrace}
		isDisturbed := slices.ContainsFunc(x.Faults, func(e history.Episode) bool { return !isRestart(e.Fault) && e.Meets(around) })
		return isDisturbed || outage.Length() < x.withDrift(reconnectSpacing)+x.Timeout
	})
}

// majorityDown returns the spans during which fewer nodes than a quorum had none of the faults.
func (x *Checker) majorityDown(faults []history.Episode) (outages []history.Span) {
	byNode := map[int][]history.Span{}
	for _, e := range faults {
		byNode[e.Node] = append(byNode[e.Node], e.Span)
	}

	var changes []change
	for node, spans := range byNode {
		for _, s := range history.Union(spans, 0) {
			changes = append(changes, change{s.From, node, -1}, change{s.To, node, 1})
		}
	}
	sortChanges(changes)

	running, since := x.Nodes, time.Duration(0)
	for _, c := range changes {
		hadQuorum := running >= x.Quorum
		running += c.by
		switch hasQuorum := running >= x.Quorum; {
		case hadQuorum && !hasQuorum:
			since = c.at
		case hasQuorum && !hadQuorum:
			outages = append(outages, history.Span{From: since, To: c.at})
		}
	}
	return outages
}

// awaitsHolder reports whether c was waiting for one holder throughout s, with a quorum to ask. A call
// for a set may have been waiting for another name, and Resume waits for no holder.
func (x *Checker) awaitsHolder(c *history.Call, s history.Span) bool {
	if !c.IsPlain() || c.From > s.From || !x.waitsForHolders(c) {
		return false
	}

	isHeld := slices.ContainsFunc(x.HoldIntervals, func(b history.HoldInterval) bool {
		return b.Name == c.Name && b.From <= s.From && b.To >= s.To
	})
	hasQuorum := len(x.healthyNodes(0)(c.Client, history.Span{From: s.From, To: s.To - 1})) >= x.Quorum
	return isHeld && hasQuorum
}

// waitsForHolders reports whether c is a kind of call that has a grace.
func (x *Checker) waitsForHolders(c *history.Call) bool {
	return !c.Try && c.Ticket == "" && !x.skipsHeld[c.Number]
}

// graceEnds returns a function that computes until when a waiter may have kept a key for its grace, or 0.
// Such a key is in use although its client holds no lock: the waiter has won a quorum, and keeps it so
// that no other caller starts while the previous holder stops.
func (x *Checker) graceEnds() func(*history.Key) time.Duration {
	if x.MinGrace == 0 {
		return func(*history.Key) time.Duration { return 0 }
	}
	keys := x.Keys()
	away, recoveries := map[int][]history.Episode{}, map[int][]history.Span{} // by client

	return func(k *history.Key) (end time.Duration) {
		if !x.wonQuorum(k.Token) {
			return 0
		}
		if _, known := away[k.Client]; !known {
			away[k.Client] = x.away(k.Client)
			recoveries[k.Client] = x.recoveries(away[k.Client])
		}

		for _, recovery := range recoveries[k.Client] {
			end = max(end, x.graceEndAfter(recovery, k))
		}

		// After the outage of a minority, a waiter holds back only for a key that another holder may have left.
		for _, e := range away[k.Client] {
			if later := x.graceEndAfter(e.Span, k); later > max(end, k.From) && x.hasRival(keys, k) {
				end = later
			}
		}
		return end
	}
}

// graceEndAfter returns the latest end of the grace after outage, among the waiters that may have set k. It
// returns 0 if there is no such waiter.
func (x *Checker) graceEndAfter(outage history.Span, k *history.Key) (end time.Duration) {
	if k.From < outage.From {
		return 0
	}
	for i := range x.Calls { // the history does not say which of a client's callers made the attempt
		c := &x.Calls[i]
		isOpen := c.Client == k.Client && c.Name == k.Name && c.From <= k.From && k.From <= c.To
		if isOpen && c.From <= outage.To && x.waitsForHolders(c) {
			end = max(end, min(c.To, outage.To+x.maxGrace(c)))
		}
	}
	return end
}

// hasRival reports whether a node had another token's key for the same lock within two rounds after k was
// set. A waiter needs one round to win, and one to look for a displaced holder.
func (x *Checker) hasRival(keys []history.Key, k *history.Key) bool {
	looking := history.Span{From: k.From + 1, To: k.From + 2*x.Timeout}
	return slices.ContainsFunc(keys, func(other history.Key) bool {
		return other.Name == k.Name && other.Token != k.Token && other.Meets(looking)
	})
}

// recoveries returns a span for each outage of a majority, from its start until the last of its nodes is no
// longer away.
func (x *Checker) recoveries(away []history.Episode) []history.Span {
	// A node that is back counts toward a majority until a holder has had time to repair it.
	unrepaired := slices.Clone(away)
	for i := range unrepaired {
		unrepaired[i].To += x.withDrift(repairTime)
	}

	recoveries := x.majorityDown(unrepaired)
	for i, outage := range recoveries {
		recoveries[i].To = outage.From
		for j := range unrepaired {
			if unrepaired[j].Meets(outage) {
				recoveries[i].To = max(recoveries[i].To, away[j].To)
			}
		}
	}
	return recoveries
}

// wonQuorum reports whether a quorum of nodes has stored the token's key.
func (x *Checker) wonQuorum(token string) bool {
	nodes := map[int]bool{}
	for _, k := range x.keysByToken()[token] {
		nodes[k.Node] = true
	}
	return len(nodes) >= x.Quorum
}

// maxGrace returns the longest grace of c: the time for a holder to reconnect, and its StopMargin, which
// has the same length unless the plan sets it.
func (x *Checker) maxGrace(c *history.Call) time.Duration {
	reconnect := min(c.TTL/10, time.Second)
	return x.withDrift(reconnect + max(reconnect, x.Margin))
}

func earlyGrant(c *history.Call, outage history.Span, grace time.Duration) check.Finding {
	return check.Finding{
		Check: CheckGrace, Name: c.Name, From: outage.To, To: c.To, Clients: []int{c.Client},
		Text: fmt.Sprintf("%s waited for %q while a majority was down, and got the lock %v after that outage, want at least %v",
			history.Owner(c.Client), c.Name, c.To-outage.To, grace),
	}
}
