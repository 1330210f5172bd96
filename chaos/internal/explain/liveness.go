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

// Wait explains why nobody got the lock during wait, which is longer than limit. The run must be
// over.
func Wait(run *history.Intervals, t *Transcript, wait history.Span, limit time.Duration) *report.Explanation {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := &violation{Intervals: run, transcript: t, title: "nobody has got the lock for " + words.Length(limit)}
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
	text := fmt.Sprintf("Nobody got the lock for %s, although a majority of the nodes was healthy.", words.Length(wait.Length()))
	return v.explanation(text + v.faultSummary() + v.waitingCalls(calls, wait) + v.blockedHolder(wait) + v.waitAdvice())
}

// waitingCalls returns sentences that say how the acquire calls during wait ended.
func (v *violation) waitingCalls(calls []history.Call, wait history.Span) string {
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
	add(pending, "had not returned at the end")
	text := fmt.Sprintf(" The clients made %s, the longest for %s: %s.",
		words.Plural(len(calls), "acquire call"), words.Length(longest), words.Listed(results))
	for _, e := range v.Events {
		if e.Kind == history.Failed && e.Text != "" && wait.From < e.At && e.At <= wait.To {
			return text + ` The first error was "` + words.Clean(e.Text) + `".`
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
	const fewestForFailover = 3
	if used := v.Nodes - len(v.UnusedNodes); used < fewestForFailover {
		return fmt.Sprintf(" The lock used only %d of %d nodes, so it cannot survive the failure of a node that it uses.", used, v.Nodes)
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
		fmt.Fprintf(&text, ` Its last Extend failed with "%s".%s`, words.Clean(extend.Text), v.sentIn(extend))
	}
	text.WriteString(v.faultSummary())
	text.WriteString(" To keep a lock, a holder must extend it in time, and retry a failed extension while the lock is still valid.")
	return v.explanation(text.String())
}
