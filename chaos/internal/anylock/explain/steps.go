package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// The maximum numbers of steps that an explanation shows.
const (
	maxBefore = 14 // for each involved client, up to the violation
	maxAfter  = 3  // for each involved client, after the violation
	maxOthers = 6  // for all other clients together
)

// fanOut is the time within which equal commands to different nodes become one step.
const fanOut = 20 * time.Millisecond

var callNames = map[history.Kind]string{history.Extended: "Extend", history.Released: "Release"}

type step struct {
	report.Step
	at      time.Duration
	command *command // nil for a call, a fault or the violation
}

func newStep(at time.Duration, kind string, client int, text string) step {
	return step{Step: report.Step{AtMS: at.Seconds() * 1000, Kind: kind, Client: client, Text: humanize.Clean(text)}, at: at}
}

// explanation lists the last steps before the violation, and the scripts that they run.
func (v *violation) explanation(text string) *report.Explanation {
	e := &report.Explanation{Text: text, Scripts: map[string]string{}}
	for _, s := range v.limited(v.merged(v.steps())) {
		if s.Cited = v.isCited(s.Client, s.at); s.command != nil {
			s.Cited = v.isCited(s.Client, s.command.sent)
		}
		e.Steps = append(e.Steps, s.Step)
		if s.command != nil && s.command.script != nil {
			e.Scripts[s.command.script.String()] = cmp.Or(s.command.script.source, "The servers had this script cached before the run.")
		}
	}
	return e
}

// steps returns everything from the affected acquisition until shortly after the violation, in
// time order.
func (v *violation) steps() (steps []step) {
	window := history.Span{From: v.From, To: v.To + v.MaxTTL/4}
	add := func(s step) {
		if window.From <= s.at && s.at <= window.To {
			steps = append(steps, s)
		}
	}
	v.eachCall(func(at time.Duration, client int, text string) { add(newStep(at, "call", client, text)) })
	for _, c := range v.transcript.commands {
		add(step{at: c.at, command: c})
	}
	for _, f := range v.faults() {
		text := faultText(&f, f.Node)
		if f.Length() >= time.Millisecond {
			text += ", until " + humanize.Instant(f.To)
		}
		kind, _ := plan.Find(f.Fault)
		steps = append(steps, newStep(f.From, "fault", 0, text+": "+kind.About))
	}
	steps = append(steps, newStep(v.To, "violation", 0, v.title))
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	return steps
}

// eachCall describes the start and the result of every call in the history.
func (v *violation) eachCall(add func(at time.Duration, client int, text string)) {
	previous := map[int]history.Kind{} // by client
	for i := range v.Events {
		switch e := &v.Events[i]; {
		case e.Kind == history.Begin:
			add(e.At, e.Client, "Acquire begins")
		case e.Kind == history.Failed:
			add(e.At, e.Client, "Acquire fails: "+cmp.Or(e.Text, "the lock is held"))
		case e.Kind == history.Holds && previous[e.Client] == history.Begin:
			add(e.At, e.Client, "Acquire succeeds; holds the lock until "+humanize.Instant(e.Until))
		case e.Kind == history.Holds && previous[e.Client] == history.Extended && e.Until > e.At:
			add(e.At, e.Client, "reports the lock as valid until "+humanize.Instant(e.Until))
		case e.Kind == history.Holds: // a periodic check of the lock
		case e.Kind == history.Lost:
			add(e.At, e.Client, "no longer holds the lock")
		case e.Kind == history.Stall:
			add(e.At, e.Client, "is paused by the harness")
		case e.Kind == history.Wake:
			add(e.At, e.Client, "continues")
		case callNames[e.Kind] != "":
			result := " succeeds"
			if e.Class != history.OK {
				result = " fails: " + e.Text
			}
			add(e.Called, e.Client, callNames[e.Kind]+" begins")
			add(e.At, e.Client, callNames[e.Kind]+result)
		default:
			continue
		}
		previous[v.Events[i].Client] = v.Events[i].Kind
	}
}

// merged combines the same command sent to several nodes into one step with a reply for each node,
// and collapses retries with the same reply into a count. It never moves a command before a call or
// before another command to the same node, so each node's replies stay in order.
func (v *violation) merged(steps []step) (rows []step) {
	type cell struct {
		*command
		row, count int
	}
	latest := map[int]cell{} // each node's last command since the last step of another kind
	for _, s := range steps {
		c := s.command
		if c == nil {
			rows = append(rows, s)
			clear(latest)
			continue
		}
		place, reply := latest[c.node], cmp.Or(c.reply, "empty")
		if place.command != nil && place.repeats(c) && place.reply == c.reply {
			place.count++
			reply += fmt.Sprintf(" ×%d", place.count)
		} else {
			place = cell{c, fanOutOf(c, rows), 1}
		}
		if place.row == len(rows) {
			row := newStep(c.at, "command", c.client, c.stepText())
			row.command, row.Replies = c, make([]string, v.Nodes)
			rows = append(rows, row)
		}
		latest[c.node], rows[place.row].Replies[c.node-1] = place, reply
	}
	return rows
}

// stepText describes a command. A step has the time of the reply, so a delayed command would otherwise seem
// to belong to a later call of its client.
func (c *command) stepText() string {
	if delay := c.at - c.sent; delay > fanOut {
		return fmt.Sprintf("%s (sent %s earlier)", c, humanize.Length(delay))
	}
	return c.String()
}

// fanOutOf returns the index of the row in which the client sent the same command to other nodes,
// or len(rows) if there is no such row.
func fanOutOf(c *command, rows []step) int {
	for i, row := range slices.Backward(rows) {
		if row.command == nil || row.Replies[c.node-1] != "" || c.at-row.at > fanOut {
			break
		}
		if row.command.repeats(c) {
			return i
		}
	}
	return len(rows)
}

func (c *command) repeats(other *command) bool {
	return c.client == other.client && *c.request == *other.request
}

// limited keeps all faults, and each client's steps that are closest to the violation.
func (v *violation) limited(steps []step) []step {
	const others = -1 // stands for all clients that are not involved
	nearest := func(steps []step, involved, uninvolved int) (kept []step) {
		counts := map[int]int{}
		for _, s := range steps {
			client, limit := s.Client, involved
			if client != 0 && !slices.Contains(v.clients, client) {
				client, limit = others, uninvolved
			}
			if counts[client]++; counts[client] <= limit || s.Kind == "fault" {
				kept = append(kept, s)
			}
		}
		return kept
	}
	end := 1 + slices.IndexFunc(steps, func(s step) bool { return s.Kind == "violation" })
	slices.Reverse(steps[:end])
	before := nearest(steps[:end], maxBefore, maxOthers)
	slices.Reverse(before)
	return append(before, nearest(steps[end:], maxAfter, 0)...)
}
