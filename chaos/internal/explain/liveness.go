package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/liveness"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/words"
)

// maxWaiters is the number of waiting clients whose steps an explanation lists in full.
const maxWaiters = 2

// Wait explains why nobody got the lock during wait, which is longer than the TTL plus the scenario's
// recovery time. The run must be over.
func Wait(run *history.Intervals, t *Transcript, wait history.Span, recovery time.Duration) *report.Explanation {
	t.mu.Lock()
	defer t.mu.Unlock()
	limit := run.MaxTTL + recovery
	v := &violation{Intervals: run, transcript: t, title: "the wait reaches its limit of " + words.Length(limit)}
	v.Span = history.Span{From: wait.From, To: wait.From + limit}
	var calls []history.Call
	for _, c := range run.Calls {
		if c.From >= wait.To || c.To <= wait.From {
			continue
		}
		calls = append(calls, c)
		if len(v.clients) < maxWaiters && !slices.Contains(v.clients, c.Client) {
			v.clients = append(v.clients, c.Client)
		}
	}
	text := "Nobody got the lock for " + words.Length(wait.Length()) + ", although a majority of the nodes had no fault."
	text += " The limit is " + words.Length(limit) + ": the TTL plus the scenario's recovery time."
	return v.explanation(text + v.faultSummary() + v.waitAdvice() + v.waitingCalls(calls, wait, recovery) + v.blockedHolder(wait))
}

// waitingCalls returns sentences that say how the acquire calls during wait ended. The harness
// cancels a call after timeout.
func (v *violation) waitingCalls(calls []history.Call, wait history.Span, timeout time.Duration) string {
	var held, failed, pending int
	var longest time.Duration
	for _, c := range calls {
		longest = max(longest, c.Length())
		switch {
		case c.Outcome != history.Refused || c.To > wait.To:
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
			results = append(results, words.Thousands(count)+" "+result)
		}
	}
	add(failed, "failed with an error")
	add(held, "reported the lock as held")
	add(pending, "outlasted the wait")
	text := fmt.Sprintf(" During the wait, the clients made %s: %s.", words.Plural(len(calls), "acquire call"), words.Listed(results))
	if longest >= timeout {
		text += " The harness cancelled the longest call after " + words.Length(timeout) + "."
	} else {
		text += " The longest call took " + words.Length(longest) + "."
	}
	for _, e := range v.Events {
		if e.Kind == history.Failed && e.Text != "" && wait.From < e.At && e.At <= wait.To {
			return text + fmt.Sprintf(" The first error was %q.", words.Clean(e.Text))
		}
	}
	return text
}

// blockedHolder returns a sentence about an Extend or Release that took a large part of wait, or "".
func (v *violation) blockedHolder(wait history.Span) string {
	for _, e := range v.Events {
		overlap := min(e.At, wait.To) - max(e.Called, wait.From)
		if callNames[e.Kind] != "" && overlap > wait.Length()/4 {
			return fmt.Sprintf(" %s was blocked in %s for %s.", history.Owner(e.Client), callNames[e.Kind], words.Length(e.At-e.Called))
		}
	}
	return ""
}

// waitAdvice returns sentences that say how to make the lock available.
func (v *violation) waitAdvice() string {
	if len(v.UnusedNodes) > 0 {
		var used []string
		for node := 1; node <= v.Nodes; node++ {
			if !slices.Contains(v.UnusedNodes, node) {
				used = append(used, fmt.Sprint("node ", node))
			}
		}
		return fmt.Sprintf(" The lock used only %s. To be highly available, it must ask all %d nodes and need only a majority of them.",
			words.Listed(used), v.Nodes)
	}
	return fmt.Sprintf(" The lock must neither need nor wait for a faulty node. If its timeouts are long compared with the TTL of %s, "+
		"shorten them, or rerun with the -ttl that you use in production.", words.Length(v.MaxTTL))
}

// Loss explains how a holder lost its lock. The run must be over.
func Loss(run *history.Intervals, t *Transcript, loss liveness.Loss) *report.Explanation {
	t.mu.Lock()
	defer t.mu.Unlock()
	holder := history.Owner(loss.Client)
	v := &violation{Intervals: run, transcript: t, Span: loss.Span, clients: []int{loss.Client}, title: holder + " has lost the lock"}
	var text strings.Builder
	fmt.Fprintf(&text, "%s lost the lock %s after it had acquired it; the TTL is %s.", holder, words.Length(loss.Length()), words.Length(v.MaxTTL))
	if extend := v.lastExtend(loss.Token); extend != nil && extend.Class != history.OK {
		fmt.Fprintf(&text, " Its last Extend failed with %q.%s", words.Clean(extend.Text), v.sentIn(extend))
	}
	text.WriteString(v.faultSummary())
	text.WriteString(" A holder must extend its lock in time. A failed extension must leave the remaining validity intact, so that it can be retried.")
	return v.explanation(text.String())
}
