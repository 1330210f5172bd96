// Package explain describes the first violation of a harness run. It says in a sentence what the
// history shows, and lists the calls, commands and faults that led to the violation.
package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/assume"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/words"
)

// A violation holds the part of a run that an explanation covers.
type violation struct {
	*history.Intervals
	transcript *Transcript

	history.Span        // from the acquisition of the affected lock until the violation
	clients      []int  // the clients involved
	title        string // the text of the step that marks the violation

	cited history.Event // the Extend or Release whose commands the explanation names, if any
}

// First explains the run's first safety violation, or returns nil if there is none. The run must be over.
func First(run report.Run, t *Transcript) *report.Explanation {
	run = run.Complete()
	run.Marks = slices.DeleteFunc(run.Marks, func(m report.Mark) bool { return m.Kind == report.StaleWrite || len(m.Clients) == 0 })
	m := run.First("", "")
	if m == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	v := &violation{Intervals: run.History.Intervals(), transcript: t, clients: slices.Clone(m.Clients), title: string(m.Kind)}
	first := v.holdOf(m.Clients[0], m.From, nil)
	v.Span = history.Span{From: first.Asked, To: m.From}
	var text string
	switch m.Kind {
	case report.Overlap:
		v.title = "two holders, for " + words.Length(m.To-m.From)
		text = v.overlap(first, v.holdOf(m.Clients[1], m.From, first))
	case report.LostUpdate:
		text = fmt.Sprintf("%s %s, %s after it acquired the lock.", history.Owner(first.Client), m.Text, words.Length(m.From-first.From))
		if first.To < m.From {
			text += " Its lock had expired " + words.Length(m.From-first.To) + " earlier."
		}
	default:
		v.To, v.title, text = m.To, "violation", words.Clean(m.Text)+"."
	}
	if len(t.commands) == maxCommands && t.commands[maxCommands-1].at < v.To {
		text += " Only the first " + words.Plural(maxCommands, "command") + " of the run were recorded."
	}
	return v.explanation(text + v.faultSummary())
}

// holdOf returns the client's last hold interval that began at or before the given time. It skips
// the interval that is passed as the last argument.
func (v *violation) holdOf(client int, at time.Duration, except *history.Belief) *history.Belief {
	for i := len(v.Beliefs) - 1; i >= 0; i-- {
		if b := &v.Beliefs[i]; b.Client == client && b.From <= at && b.Length() > 0 && b != except {
			return b
		}
	}
	return &history.Belief{Holding: history.Holding{Client: client}}
}

// lastCall returns the last Extend or Release that matches and began before the violation, or nil.
func (v *violation) lastCall(matches func(*history.Event) bool) *history.Event {
	for i := len(v.Events) - 1; i >= 0; i-- {
		if e := &v.Events[i]; callNames[e.Kind] != "" && e.Called <= v.To && matches(e) {
			return e
		}
	}
	return nil
}

func (v *violation) lastExtend(token string) *history.Event {
	return v.lastCall(func(e *history.Event) bool { return e.Kind == history.Extended && e.Token == token })
}

// overlap describes what happened between the start of the first hold and the start of the second.
func (v *violation) overlap(first, second *history.Belief) string {
	holder, other, ttl := history.Owner(first.Client), history.Owner(second.Client), words.Length(v.MaxTTL)
	if e := v.lastExtend(second.Token); e != nil && e.Class == history.OK { // the second hold began with this call
		return fmt.Sprintf("%s's Extend succeeded after its lock had expired, while %s held the lock.%s", other, holder, v.sentIn(e))
	}
	extend := v.lastExtend(first.Token)
	switch {
	case extend != nil && extend.At > v.To:
		return fmt.Sprintf("%s acquired the lock during %s's Extend.%s", other, holder, v.sentIn(extend))
	case extend != nil && extend.Class != history.OK:
		return fmt.Sprintf("%s's Extend failed, and %s acquired the lock while %[1]s's library still reported it as valid.%[3]s", holder, other, v.sentIn(extend))
	}
	renewed, how := v.lastRenewal(first, extend)
	text := fmt.Sprintf("%s acquired the lock %s after %s's %s", other, words.Length(v.To-renewed), holder, how)
	if v.To-renewed > v.MaxTTL*9/10 { // nodes start the TTL shortly before the call returns
		return fmt.Sprintf("%s. The TTL is %s, but %s still acted as the holder.", text, ttl, holder)
	}
	late := v.lastCall(func(e *history.Event) bool { return e.Token != first.Token && e.Called >= first.From })
	keysLost := slices.ContainsFunc(v.faults(), func(f history.Episode) bool { return assume.CanLoseKeys(f.Fault) })
	if late != nil && !keysLost { // a lost key is a likelier cause than a late call
		v.clients = append(v.clients, late.Client)
		return fmt.Sprintf("%s called %s after its own lock had ended, while %s held the lock.%s Then %s acquired the lock too.",
			history.Owner(late.Client), callNames[late.Kind], holder, v.sentIn(late), other)
	}
	text += ", although the TTL is " + ttl + "."
	if extend != nil {
		text += v.sentIn(extend)
	}
	return text
}

// lastRenewal returns the time and a description of the last event that can have reset the hold's
// TTL. The parameter extend is the hold's last successful Extend, or nil. Later Redis commands
// count too, because a wrapper or a background goroutine renews a lock without a recorded call.
func (v *violation) lastRenewal(b *history.Belief, extend *history.Event) (at time.Duration, how string) {
	at, how = b.From, "Acquire had succeeded"
	if extend != nil {
		at, how = extend.At, "Extend had succeeded"
	}
	stragglers := at + v.MaxTTL/10 // slower nodes may reply after the call has returned
	for _, c := range v.transcript.commands {
		if c.client == b.Client && max(at, stragglers) < c.at && c.at <= v.To {
			at, how = c.at, "last command ("+c.label()+")"
		}
	}
	return at, how
}

// sentIn returns a sentence that names the commands of an Extend or Release, and marks that call
// for highlighting.
func (v *violation) sentIn(call *history.Event) string {
	v.cited = *call
	var names []string
	for _, c := range v.transcript.commands {
		if v.isCited(c.client, c.sent) && !slices.Contains(names, c.label()) && len(names) < 5 {
			names = append(names, c.label())
		}
	}
	if len(names) == 0 {
		names = []string{"no command"}
	}
	return fmt.Sprintf(" During that %s, %s sent %s.", callNames[call.Kind], history.Owner(call.Client), strings.Join(names, ", then "))
}

func (v *violation) isCited(client int, at time.Duration) bool {
	return client != 0 && client == v.cited.Client && v.cited.Called <= at && at <= v.cited.At
}

// faults returns the last faults that affected the involved clients or their nodes.
func (v *violation) faults() (faults []history.Episode) {
	for _, f := range v.Faults {
		if f.Meets(v.Span) && !slices.Contains(v.UnusedNodes, f.Node) && (f.Client == 0 || slices.Contains(v.clients, f.Client)) {
			faults = append(faults, f)
		}
	}
	return last(faults, maxFaults)
}

func (v *violation) faultSummary() string {
	var names []string
	for _, f := range v.faults() {
		names = append(names, faultText(&f))
	}
	if slices.Sort(names); len(names) == 0 {
		return " No fault was active."
	}
	return " Faults at the time: " + words.Listed(slices.Compact(names)) + "."
}

func faultText(f *history.Episode) string {
	switch {
	case f.Client == 0:
		return fmt.Sprintf("%s on node %d", f.Fault, f.Node)
	case f.Node == 0:
		return f.Fault + " on " + history.Owner(f.Client)
	}
	return fmt.Sprintf("%s between %s and node %d", f.Fault, history.Owner(f.Client), f.Node)
}

func last[T any](all []T, n int) []T { return all[max(len(all)-n, 0):] }
