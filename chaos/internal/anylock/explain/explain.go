// Package explain describes the first violation of a harness run. It says in a sentence what the
// history shows, and lists the calls, commands and faults that led to the violation. If the commands
// prove that the lock breaks a rule of Redlock, it also names that rule.
package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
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

// First explains the run's first safety violation, or returns nil if there is none. It also returns
// the breaches of rules that the run's overlaps prove. The run must be over.
func First(run report.Run, t *Transcript, claims []Claim) (e *report.Explanation, breaches []rules.Breach) {
	marks := slices.DeleteFunc(run.Complete().Marks, func(m report.Mark) bool { return m.Kind == report.StaleWrite || len(m.Clients) == 0 })
	slices.SortStableFunc(marks, func(a, b report.Mark) int { return cmp.Compare(a.From, b.From) })
	intervals := run.History.Intervals()

	t.mu.Lock()
	defer t.mu.Unlock()
	for i, m := range marks {
		if i > 0 && m.Kind != report.Overlap {
			continue
		}

		v := &violation{Intervals: intervals, transcript: t, clients: slices.Clone(m.Clients), title: string(m.Kind)}
		cause := v.describeMark(m, claims, i == 0)
		if cause.Rule != "" {
			breaches = append(breaches, cause)
		}
		if i == 0 {
			e = v.explanation(cause.Evidence + v.truncation() + v.faultSummary())
		}
	}
	return e, breaches
}

// describeMark says what led to a finding, and sets the violation's span and title.
func (v *violation) describeMark(m report.Mark, claims []Claim, isEarliest bool) rules.Breach {
	first := v.holdOf(m.Clients[0], m.From, nil)
	v.Span = history.Span{From: first.Asked, To: m.From}
	switch m.Kind {
	case report.Overlap:
		v.title = "two holders, for " + humanize.Length(m.To-m.From)
		o := overlap{violation: v, first: first, second: v.holdOf(m.Clients[1], m.From, first), claims: claims, isEarliest: isEarliest}
		return o.cause()
	case report.LostUpdate:
		text := fmt.Sprintf("%s %s, %s after it acquired the lock.", history.Owner(first.Client), m.Text, humanize.Length(m.From-first.From))
		if first.To < m.From {
			text += " Its lock had expired " + humanize.Length(m.From-first.To) + " earlier."
		}
		return rules.Breach{Evidence: text}
	default:
		v.To, v.title = m.To, "violation"
		return rules.Breach{Evidence: humanize.Clean(m.Text) + "."}
	}
}

// truncation returns a sentence if the transcript ends before the violation, and otherwise "".
func (v *violation) truncation() string {
	if commands := v.transcript.commands; len(commands) < maxCommands || commands[maxCommands-1].at >= v.To {
		return ""
	}
	return " Only the first " + humanize.Plural(maxCommands, "command") + " of the run were recorded."
}

// holdOf returns the client's last hold interval that began at or before the given time. It skips
// the interval that is passed as the last argument.
func (v *violation) holdOf(client int, at time.Duration, except *history.HoldInterval) *history.HoldInterval {
	for i := len(v.HoldIntervals) - 1; i >= 0; i-- {
		if b := &v.HoldIntervals[i]; b.Client == client && b.From <= at && b.Length() > 0 && b != except {
			return b
		}
	}
	return &history.HoldInterval{Holding: history.Holding{Client: client}}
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

// usedNodes returns the nodes to which the lock connected.
func (v *violation) usedNodes() (used []int) {
	for node := 1; node <= v.Nodes; node++ {
		if !slices.Contains(v.UnusedNodes, node) {
			used = append(used, node)
		}
	}
	return used
}

// faults returns the faults that affected the involved clients or their nodes, in the order in which
// they began. Of a fault that repeats on the same target, it returns only the last episode.
func (v *violation) faults() (faults []history.Episode) {
	for _, f := range v.Faults {
		if !f.Meets(v.Span) || slices.Contains(v.UnusedNodes, f.Node) || f.Client != 0 && !slices.Contains(v.clients, f.Client) {
			continue
		}
		faults = slices.DeleteFunc(faults, func(old history.Episode) bool {
			return old.Fault == f.Fault && old.Node == f.Node && old.Client == f.Client
		})
		faults = append(faults, f)
	}
	return faults
}

// faultSummary returns a sentence about the faults during the violation's span.
func (v *violation) faultSummary() string {
	faults := v.faults()
	if len(faults) == 0 {
		return " No fault was active."
	}
	return " Faults at the time: " + faultList(faults) + "."
}

// faultList names each fault once, with all its nodes.
func faultList(faults []history.Episode) string {
	var names []string
	for _, f := range faults {
		var nodes []int
		for _, other := range faults {
			if other.Fault == f.Fault && other.Client == f.Client {
				nodes = append(nodes, other.Node)
			}
		}
		names = append(names, faultText(&f, nodes...))
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), "; ")
}

// isFaulty reports whether a fault of the node, or of a connection to it, was active at the given time.
func (v *violation) isFaulty(node int, at time.Duration) bool {
	return slices.ContainsFunc(v.Faults, func(f history.Episode) bool { return f.Node == node && f.From <= at && at <= f.To })
}

// faultText names a fault and its targets. The nodes are ignored for a fault of a client.
func faultText(f *history.Episode, nodes ...int) string {
	switch {
	case f.Client == 0:
		return f.Fault + " on " + nodeList(nodes)
	case f.Node == 0:
		return f.Fault + " on " + history.Owner(f.Client)
	}
	return fmt.Sprintf("%s between %s and %s", f.Fault, history.Owner(f.Client), nodeList(nodes))
}
