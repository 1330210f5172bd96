package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/quorum"
)

// maxLeftovers is the number of leftover keys that an explanation describes.
const maxLeftovers = 3

// An inspection lists the keys that the nodes had at one time.
type inspection struct {
	at   time.Duration
	keys []storedKey
}

// A storedKey is a string on one node. Its name and value are shortened like arguments.
type storedKey struct {
	node        int
	name, value string
	ttl         time.Duration // negative if the key does not expire
}

// A ReadFunc reads a string from a node. The TTL is negative if the key does not expire.
type ReadFunc func(node int, key string) (value string, ttl time.Duration, ok bool)

// Inspect records the values of the keys that the clients have used, so that an explanation can name
// the keys that block the lock.
func (t *Transcript) Inspect(nodes int, read ReadFunc) {
	t.mu.Lock()
	names := t.keys
	t.mu.Unlock()

	found := inspection{at: t.Now()}
	for node := 1; node <= nodes; node++ {
		for _, name := range names {
			if value, ttl, ok := read(node, name); ok {
				found.keys = append(found.keys, storedKey{node: node, name: t.argumentText(name), value: t.argumentText(value), ttl: ttl})
			}
		}
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.inspections = append(t.inspections, found)
}

// A leftover is a value of a key that stayed on some nodes while nobody held the lock.
type leftover struct {
	storedKey
	nodes     []int
	found     time.Duration
	set       *command      // the first command that stored the value on one of the nodes
	call      *history.Call // the acquisition during which set was sent, or nil
	extension *command      // the last command that ran on the value before it was found, other than set; or nil
	followed  []*command    // the last command with the value, for each node that got one after storing it
	isCutOff  bool          // the harness cancelled the call while it was still waiting for that attempt
	unheard   bool          // no reply to the commands that stored the value reached the client
	isRenewed bool          // its expiry moved between two inspections
}

// leftovers returns the leftovers of the last inspection during the wait that found any, starting with
// the leftover that is on the most nodes.
func (v *violation) leftovers(wait Wait) (all []*leftover) {
	minAge := min(v.MaxTTL, wait.Recovery) / 4 // a younger key may belong to an attempt that is still running
	for _, in := range slices.Backward(v.transcript.inspections) {
		if in.at < wait.From || in.at > wait.To {
			continue
		}
		for _, key := range in.keys {
			isSame := func(other storedKey) bool { return other.name == key.name && other.value == key.value }
			isListed := slices.ContainsFunc(all, func(l *leftover) bool { return isSame(l.storedKey) })
			// The waiting clients ask for the lock's key, but not for other data that a holder has stored.
			isWanted := slices.ContainsFunc(v.transcript.sentLocked(wait.Span), func(c *command) bool { return c.key == key.name })
			if isListed || !isWanted {
				continue
			}

			l := &leftover{storedKey: key, found: in.at, unheard: true}
			for _, other := range in.keys {
				if isSame(other) {
					l.nodes = append(l.nodes, other.node)
				}
			}
			// A value that no client sent, such as a counter, is not a lock.
			if v.trace(l); l.set != nil && l.set.sent <= in.at-minAge {
				l.isCutOff = v.isCutOff(l, wait.Recovery)
				l.isRenewed = v.isRenewed(l)
				all = append(all, l)
			}
		}
		if len(all) > 0 {
			break
		}
	}
	slices.SortStableFunc(all, func(a, b *leftover) int { return cmp.Compare(len(b.nodes), len(a.nodes)) })
	return all
}

// trace finds the commands and the call that belong to a leftover.
func (v *violation) trace(l *leftover) {
	stored, later := map[int]*command{}, map[int]*command{} // by node
	for _, c := range v.transcript.commands {
		if !c.hasArgument(l.name) || !c.hasArgument(l.value) {
			continue
		}
		switch first := stored[c.node]; {
		case first != nil && !first.isSetNX() && c.didSet() && c.sent <= l.found:
			// After a timeout, the rollback uses a new connection, and can reach the node before the SET.
			later[c.node] = cmp.Or(later[c.node], first)
			stored[c.node] = c
		case first != nil && !first.repeats(c):
			later[c.node] = c
			ranOnLeftover := c.executed && !c.failed && c.at <= l.found && slices.Contains(l.nodes, c.node)
			if ranOnLeftover && c.label() != first.label() { // an EVAL after NOSCRIPT is still the acquisition
				l.extension = c
			}
		case c.sent <= l.found: // a client that reuses its value repeats the command
			stored[c.node] = c
			delete(later, c.node)
		}
	}

	for node := 1; node <= v.Nodes; node++ {
		if c := later[node]; c != nil {
			l.followed = append(l.followed, c)
		}
		if c := stored[node]; c != nil && slices.Contains(l.nodes, node) {
			l.unheard = l.unheard && c.fault == proxy.DropReply
			if l.set == nil || c.sent < l.set.sent {
				l.set = c
			}
		}
	}

	for i := 0; i < len(v.Calls) && l.set != nil; i++ {
		if c := &v.Calls[i]; c.Client == l.set.client && c.From <= l.set.sent && l.set.sent <= c.To {
			l.call = c
		}
	}
}

// isCutOff reports whether the leftover's call lasted until its timeout, and sent nothing after the
// attempt that stored the leftover.
func (v *violation) isCutOff(l *leftover, timeout time.Duration) bool {
	if l.call == nil || l.call.Length() < timeout {
		return false
	}
	rest := history.Span{From: v.origin(l).To, To: l.call.To}
	return len(v.transcript.askedLocked(l.call.Client, rest)) == 0
}

// isRenewed reports whether an earlier inspection found the leftover with a much earlier expiry.
func (v *violation) isRenewed(l *leftover) bool {
	for _, in := range v.transcript.inspections {
		for _, key := range in.keys {
			isSame := key.node == l.node && key.name == l.name && key.value == l.value
			if isSame && in.at+key.ttl+v.MaxTTL/2 < l.found+l.ttl {
				return true
			}
		}
	}
	return false
}

// lastCommand returns the last command with the leftover's value that one of its nodes got after
// storing it, or nil.
func (l *leftover) lastCommand() *command {
	for _, c := range l.followed {
		if slices.Contains(l.nodes, c.node) {
			return c
		}
	}
	return nil
}

// origin returns the span in which the leftover was stored and should have been deleted.
func (v *violation) origin(l *leftover) history.Span {
	const longestAttempt = time.Second // a waiting call can make many further attempts
	s := history.Span{From: l.set.sent, To: l.set.sent + longestAttempt}
	if l.call == nil {
		return s
	}

	s.From = max(l.call.From, s.From-fanOut)
	s.To = min(s.To, l.call.To)
	for _, b := range v.HoldIntervals {
		if b.Call == l.call.Number {
			s.To = max(s.To, b.To, b.Released)
		}
	}
	s.To = min(s.To, l.found) // a later release may have deleted the key
	return s
}

// isBlockedBy reports whether the leftovers leave too few of the lock's healthy nodes free.
func (v *violation) isBlockedBy(all []*leftover) bool {
	if len(all) == 0 {
		return false
	}
	free := 0
	for _, node := range v.usedNodes() {
		isTaken := slices.ContainsFunc(all, func(l *leftover) bool { return slices.Contains(l.nodes, node) })
		if !isTaken && !v.isFaulty(node, all[0].found) {
			free++
		}
	}
	return free < quorum.Majority(len(v.usedNodes()))
}

// brokenRule returns the rule that a leftover breaks, or "" if it does not prove a mistake.
func (v *violation) brokenRule(l *leftover) rules.Rule {
	if l.ttl < 0 || l.isOverextended(v.MaxTTL) {
		return rules.Expiry
	}

	// Other faults can stop a rollback before a proxy sees it.
	origin := v.origin(l)
	canHideRollback := slices.ContainsFunc(v.Faults, func(f history.Episode) bool {
		isHarmless := f.Fault == plan.DropReply || f.Fault == plan.Slow || f.Fault == plan.ClockRate
		isOnPath := slices.Contains(l.nodes, f.Node) || f.OfClient() && f.Client == l.set.client
		return f.Meets(origin) && isOnPath && !isHarmless
	})
	// A call that was cut off may lack a timeout instead of a rollback.
	if l.isOfFailedCall() && !l.isCutOff && l.lastCommand() == nil && !canHideRollback && !v.lostNeededReply(l) {
		return rules.Rollback
	}
	return ""
}

// isOverextended reports whether an extension gave the leftover a far longer TTL than the given one.
func (l *leftover) isOverextended(ttl time.Duration) bool {
	return l.extension != nil && l.ttl > maxPadded(ttl)
}

// expiresInTime reports whether the leftover expires within one padded TTL after its client should have
// deleted it. A missed delete cannot explain a key that lasts longer, such as a key that the waiters renew.
func (v *violation) expiresInTime(l *leftover) bool {
	deleteDue := v.origin(l).To
	lastWrite := l.set
	if l.extension != nil && l.extension.sent <= deleteDue {
		lastWrite = l.extension
	}

	ttlStart := max(deleteDue, lastWrite.at) // a fault can delay the write
	return l.ttl >= 0 && l.found+l.ttl <= ttlStart+maxPadded(v.MaxTTL)
}

// lostNeededReply reports whether a fault dropped a reply that the client may have needed before it could
// delete the leftover, such as NOSCRIPT or the reply to a WATCH. A script that ran needs no reply.
func (v *violation) lostNeededReply(l *leftover) bool {
	after := history.Span{From: l.set.sent, To: v.origin(l).To}
	for _, c := range v.transcript.sentByLocked(l.set.client, after) {
		isFollowUp := c.label() != l.set.label() && slices.Contains(l.nodes, c.node)
		if isFollowUp && c.fault == proxy.DropReply && (c.script == nil || c.failed) {
			return true
		}
	}
	return false
}

// neverRollsBackLocked reports whether the replies to some acquisitions were lost, and the next command
// to that node was always another acquisition. The commands with the given label acquire the lock.
func (t *Transcript) neverRollsBackLocked(acquire string) bool {
	type link struct{ client, node int }
	isUnanswered := map[link]bool{} // whether the link's previous command was such an acquisition
	anyUnanswered := false
	for _, c := range t.commands {
		l, acquires := link{client: c.client, node: c.node}, c.label() == acquire
		if isUnanswered[l] && !acquires {
			return false
		}
		isUnanswered[l] = acquires && c.fault == proxy.DropReply
		anyUnanswered = anyUnanswered || isUnanswered[l]
	}
	return anyUnanswered
}

func (l *leftover) isOfFailedCall() bool { return l.call != nil && l.call.Outcome == history.Refused }

// describe returns sentences that say where the leftover is, and how it got there. The parameter is the
// scenario's TTL.
func (l *leftover) describe(ttl time.Duration) string {
	client := history.Owner(l.set.client)
	text := fmt.Sprintf("The key %q stayed on %s", l.name, nodeList(l.nodes))
	if l.ttl < 0 {
		text += ", and has no TTL."
	} else {
		text += ", with " + humanize.Length(l.ttl) + " of its TTL left at " + humanize.About(l.found, l.found) + "."
	}

	text += fmt.Sprintf(" %s had set it with %s at %s", client, l.set.label(), humanize.About(l.set.sent, l.found))
	switch {
	case l.isCutOff:
		text += ", in an Acquire that waited until the harness cancelled it"
	case l.isOfFailedCall():
		text += ", in an Acquire that failed"
	}
	if l.unheard {
		text += "; the replies to that command were lost there"
	}

	var others []int
	for _, c := range l.followed {
		others = append(others, c.node)
	}
	outlasts := "The key outlasts the scenario's TTL of " + humanize.Length(ttl) + ", which the lock must use."
	switch last := l.lastCommand(); {
	case l.ttl < 0:
		return text + "."
	case l.isOverextended(ttl):
		return text + fmt.Sprintf(", and then sent %q. %s", l.extension, outlasts)
	case last == nil && l.isRenewed:
		return text + ". Commands without that value kept resetting the TTL. A failed attempt must not change the holder's key."
	case last == nil && !l.isOfFailedCall() && l.found-l.set.at+l.ttl > ttl*3/2:
		return text + ". " + outlasts
	case last != nil:
		return text + fmt.Sprintf(". The last command with its value was %s, and node %d replied %q.", last.label(), last.node, last.reply)
	case len(others) > 0:
		return text + fmt.Sprintf(". It then sent %s with that value only to %s.", l.followed[0].label(), nodeList(others))
	}
	return text + ". It sent no further command with that value to any node."
}
