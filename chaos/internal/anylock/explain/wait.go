package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/quorum"
)

// maxWaiters is the number of waiting clients whose steps an explanation lists in full.
const maxWaiters = 2

// A Wait is a span that exceeded its limit, and in which the lock was requested but had no holder.
type Wait struct {
	history.Span
	Limit    time.Duration
	Recovery time.Duration // the scenario's recovery time, after which the harness cancels a call
	Summary  string        // sentences that describe the wait and its limit

	// DuringOutage is set if a minority of the nodes had a fault. Otherwise all faults were over.
	DuringOutage bool

	Stalls []history.Span // when the machine stalled
}

// A Blockage explains a [Wait].
type Blockage struct {
	Explanation *report.Explanation
	Breach      rules.Breach

	// MissedDelete is set if the keys that blocked the lock may be those of deletes that timed out. It is
	// not set if the keys last longer than a missed delete can explain, or if the lock never sends such deletes.
	MissedDelete bool

	// LostReply is set if the lock was blocked only because a fault dropped a reply that a delete needed.
	LostReply bool

	// Overextended is set if an extension gave the keys a far longer TTL than that of the scenario.
	Overextended bool

	// LeftAt is when the last of the keys that blocked the lock should have been deleted. It is zero if no
	// keys blocked the lock.
	LeftAt time.Duration
}

// Explain says why nobody got the lock. The run must be over.
func (w Wait) Explain(run *history.Intervals, t *Transcript) (b Blockage) {
	t.mu.Lock()
	defer t.mu.Unlock()

	v := &violation{Intervals: run, transcript: t, title: "the wait reaches its limit of " + humanize.Length(w.Limit)}
	v.Span = history.Span{From: w.From, To: w.From + w.Limit}
	var calls []history.Call
	for _, c := range run.Calls {
		if c.From >= w.To || c.To <= w.From {
			continue
		}
		calls = append(calls, c)
		if len(v.clients) < maxWaiters && !slices.Contains(v.clients, c.Client) {
			v.clients = append(v.clients, c.Client)
		}
	}
	faults := v.faultSummary()
	if !w.DuringOutage {
		faults = v.earlierFaults()
	}
	details := v.waitingCalls(calls, w) + v.commonError(w.Span) + v.blockedHolder(w.Span)

	var cause string
	leftovers := v.leftovers(w)
	switch dependence := v.dependence(w, calls); {
	case dependence != "":
		b.Breach = rules.Breach{Rule: rules.Minority, Evidence: dependence}
		cause = " " + dependence
	case v.isBlockedBy(leftovers):
		b, cause = v.blameLeftovers(leftovers)
	case w.DuringOutage && slices.ContainsFunc(calls, v.isSlowFailure):
		cause = v.timeoutAdvice()
	default:
		cause = v.abandonedNodes(w, calls) + v.describeLeftovers(leftovers)
	}
	b.Explanation = v.explanation(w.Summary + faults + cause + details)
	return b
}

// isSlowFailure reports whether a single attempt took a large part of the TTL, and ended with an error.
func (v *violation) isSlowFailure(c history.Call) bool {
	return c.Try && c.Outcome == history.Refused && c.Class != history.IsHeld && c.Length() >= v.MaxTTL/2
}

// abandonedNodes returns sentences if a client's calls kept failing without asking a majority of the nodes,
// although those had no fault. Otherwise it returns "".
func (v *violation) abandonedNodes(w Wait, calls []history.Call) string {
	used := v.usedNodes()
	for client := 1; client <= v.Clients; client++ {
		failures := slices.DeleteFunc(slices.Clone(calls), func(c history.Call) bool {
			return c.Client != client || c.Outcome != history.Refused || c.From < w.From || c.To > w.To
		})
		if len(failures) == 0 {
			continue
		}

		span := history.Span{From: failures[0].From, To: failures[len(failures)-1].To}
		asked := v.transcript.askedLocked(client, span)
		abandoned := slices.DeleteFunc(slices.Clone(used), func(node int) bool {
			return slices.Contains(asked, node) || v.isFaulty(node, span.From) || v.isFaulty(node, span.To)
		})
		if len(abandoned) > 0 && len(asked) < quorum.Majority(len(used)) {
			return fmt.Sprintf(" %s no longer asked %s, which had no fault. A lock must reconnect after an error, and go on to the other nodes.",
				history.Owner(client), nodeList(abandoned))
		}
	}
	return ""
}

// earlierFaults returns a sentence about all faults before the violation, or "" if there were none.
func (v *violation) earlierFaults() string {
	run := &violation{Intervals: v.Intervals, Span: history.Span{To: v.To}}
	for client := 1; client <= v.Clients; client++ {
		run.clients = append(run.clients, client)
	}

	if faults := run.faults(); len(faults) > 0 {
		return " Earlier faults: " + faultList(faults) + "."
	}
	return ""
}

// blameLeftovers describes the leftovers that block the lock. It moves the violation to the origin of
// the first leftover, because the commands during the wait show only refusals.
func (v *violation) blameLeftovers(all []*leftover) (b Blockage, text string) {
	i := max(slices.IndexFunc(all, func(l *leftover) bool { return v.brokenRule(l) != "" }), 0)
	all[0], all[i] = all[i], all[0]
	l := all[0]

	b.Breach = rules.Breach{Rule: v.brokenRule(l), Evidence: l.describe(v.MaxTTL)}
	v.Span, v.clients = v.origin(l), []int{l.set.client}
	v.title = "the key stays on " + nodeList(l.nodes)

	for _, other := range all {
		b.LeftAt = max(b.LeftAt, v.origin(other).To)
	}
	b.Overextended = l.isOverextended(v.MaxTTL)
	if b.Breach.Rule != rules.Expiry {
		isPermanent := v.isBlockedBy(slices.DeleteFunc(slices.Clone(all), v.expiresInTime))
		b.MissedDelete = !isPermanent && !v.transcript.neverRollsBackLocked(l.set.label())
		b.LostReply = !v.isBlockedBy(slices.DeleteFunc(slices.Clone(all), v.lostNeededReply))
	}
	return b, " Leftover keys blocked the lock." + v.describeLeftovers(all)
}

func (v *violation) describeLeftovers(all []*leftover) (text string) {
	for _, l := range all[:min(len(all), maxLeftovers)] {
		text += " " + l.describe(v.MaxTTL)
	}
	return text
}

// dependence returns sentences that show that the lock needed or waited for a faulty node, or "".
func (v *violation) dependence(w Wait, calls []history.Call) string {
	if !w.DuringOutage {
		return ""
	}
	used := v.usedNodes()
	healthy := slices.DeleteFunc(slices.Clone(used), func(node int) bool { return v.isFaulty(node, w.From+w.Length()/2) })
	if len(healthy) < v.Quorum {
		return fmt.Sprintf("The lock used only %s. To be highly available, it must ask all %d nodes and need only a majority of them.",
			nodeList(used), v.Nodes)
	}

	for _, call := range calls {
		if text := v.dependentAttempt(call, w, healthy); text != "" {
			return text
		}
	}
	return ""
}

// dependentAttempt returns sentences if a single attempt did not succeed although it had a majority, or
// did not ask the healthy nodes. Otherwise it returns "".
func (v *violation) dependentAttempt(call history.Call, w Wait, healthy []int) string {
	if !call.Try || call.Outcome == history.Crashed {
		return ""
	}

	// The last TTL of the wait is left out, because a quorum in that time may have ended the wait.
	span := history.Span{From: call.From, To: min(call.To, w.To-v.MaxTTL)}
	granting := v.transcript.grantingLocked(call.Client, span)
	asked := v.transcript.askedLocked(call.Client, span)
	skipped := slices.DeleteFunc(slices.Clone(healthy), func(node int) bool { return slices.Contains(asked, node) })

	client, took := history.Owner(call.Client), humanize.Length(call.Length())
	switch isSlow := span.Length() >= v.MaxTTL; {
	case len(granting) >= v.Quorum && isSlow:
		return fmt.Sprintf("%s set its key on %s, a majority of the %d nodes, but its attempt went on for %s.%s",
			client, nodeList(granting), v.Nodes, took, v.timeoutAdvice())
	// During a stall, the replies of a majority can miss the lock's node timeout.
	case len(granting) >= v.Quorum && call.Outcome == history.Refused && !slices.ContainsFunc(w.Stalls, call.Meets):
		return fmt.Sprintf("%s set its key on %s, a majority of the %d nodes, but its attempt failed.", client, nodeList(granting), v.Nodes)
	case len(asked) < v.Quorum && isSlow:
		return fmt.Sprintf("%s's attempt went on for %s without asking %s, which had no fault. It should ask all nodes at once.%s",
			client, humanize.Length(span.Length()), nodeList(skipped), v.timeoutAdvice())
	}
	return ""
}

func (v *violation) timeoutAdvice() string {
	return fmt.Sprintf(" The lock must not wait for a faulty node. If its timeouts are long compared with "+
		"the TTL of %s, shorten them, or rerun with the -ttl that you use in production.", humanize.Length(v.MaxTTL))
}

// grantingLocked returns the most nodes on which the same SET NX of a client succeeded during s.
func (t *Transcript) grantingLocked(client int, s history.Span) (most []int) {
	nodes := map[request][]int{}
	for _, c := range t.sentByLocked(client, s) {
		if c.at > s.To || !c.didSet() || slices.Contains(nodes[*c.request], c.node) {
			continue
		}
		nodes[*c.request] = append(nodes[*c.request], c.node)
		if len(nodes[*c.request]) > len(most) {
			most = nodes[*c.request]
		}
	}
	return most
}

// askedLocked returns the nodes that executed a command of the client during s.
func (t *Transcript) askedLocked(client int, s history.Span) (nodes []int) {
	for _, c := range t.sentByLocked(client, s) {
		if c.executed && c.at <= s.To && !slices.Contains(nodes, c.node) {
			nodes = append(nodes, c.node)
		}
	}
	return nodes
}

// waitingCalls returns sentences that say how the acquire calls during the wait ended.
func (v *violation) waitingCalls(calls []history.Call, w Wait) string {
	if len(calls) == 0 {
		return " No client made an acquire call during the wait."
	}

	var held, failed, pending int
	var longest time.Duration
	for _, c := range calls {
		longest = max(longest, c.Length())
		switch {
		case c.Outcome != history.Refused || c.To > w.To:
			pending++
		case c.Class == history.IsHeld:
			held++
		default:
			failed++
		}
	}
	var results []string
	add := func(count int, result string) {
		if count > 0 {
			results = append(results, humanize.Thousands(count)+" "+result)
		}
	}
	add(failed, "failed with an error")
	add(held, "reported the lock as held")
	add(pending, "outlasted the wait")
	text := fmt.Sprintf(" During the wait, the clients made %s: %s.", humanize.Plural(len(calls), "acquire call"), humanize.Listed(results))
	if longest >= w.Recovery {
		text += " The harness cancelled the longest call after " + humanize.Length(w.Recovery) + "."
	} else {
		text += " The longest call took " + humanize.Length(longest) + "."
	}
	for _, e := range v.Events {
		if e.Kind == history.Failed && e.Text != "" && w.From < e.At && e.At <= w.To {
			return text + fmt.Sprintf(" The first error was %q.", humanize.Clean(e.Text))
		}
	}
	return text
}

// commonError returns a sentence about the nodes' most frequent error during wait, or "". A library
// may hide that error from its caller.
func (v *violation) commonError(wait history.Span) string {
	counts := map[string]int{}
	for _, c := range v.transcript.sentLocked(wait) {
		if c.failed {
			counts[c.result()]++
		}
	}
	if len(counts) == 0 {
		return ""
	}

	common := slices.MaxFunc(slices.Sorted(maps.Keys(counts)), func(a, b string) int { return counts[a] - counts[b] })
	return fmt.Sprintf(" The nodes answered %s with the error %q.", humanize.Plural(counts[common], "command"), strings.TrimSuffix(common, "."))
}

// blockedHolder returns a sentence about an Extend or Release that took a large part of wait, or "".
func (v *violation) blockedHolder(wait history.Span) string {
	for _, e := range v.Events {
		overlap := min(e.At, wait.To) - max(e.Called, wait.From)
		if callNames[e.Kind] != "" && overlap > wait.Length()/4 {
			return fmt.Sprintf(" %s was blocked in %s for %s.", history.Owner(e.Client), callNames[e.Kind], humanize.Length(e.At-e.Called))
		}
	}
	return ""
}
