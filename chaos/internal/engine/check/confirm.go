package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

const (
	// maxConfirmPause is the longest pause between a holder's tries to reach a node, or a quorum.
	maxConfirmPause = time.Second
	// confirmRounds counts a running extension, the dial, the read, the confirmation and the repair.
	confirmRounds = 5
)

// Confirms finds holders that ignored the restart of a node. Within a second and five NodeTimeouts after
// the node is back, the holder must have extended or repaired its key there, or the lock must have ended.
// The only exemption is a node that had another key when the holder asked, because a repair never
// overwrites a key.
//
// The check applies if no fault is active during that time. It needs simulated time, Header.Watched,
// Header.Quick and Header.Confirms.
func Confirms(h *history.History) Findings { return newIndex(h).confirms() }

func (x *index) confirms() (wrong Findings) {
	if x.lacks(x.exact(), x.watched(), x.quick(), need{x.Confirms, earlierRelease}) {
		return Findings{}
	}

	limit := x.withDrift(maxConfirmPause + confirmRounds*x.Timeout)
	isCalm := x.calm(0)
	subject := need{reason: "no lock was held for long after a restart"}
	for _, restart := range x.restarts() {
		back := history.Span{From: restart.To, To: restart.To + limit}
		// The nodes of one step come back a few nanoseconds apart.
		afterStep := history.Span{From: back.From + time.Microsecond, To: back.To}

		for i := range x.Beliefs {
			b := &x.Beliefs[i]
			if b.From > back.From || b.To <= back.To || !isCalm(b.Client, afterStep) {
				continue
			}
			subject.met = true
			if !x.isConfirmed(b, restart.Node, back) {
				wrong.add(unconfirmed(b, restart.Node, back))
			}
		}
	}

	x.lacks(subject)
	wrong.sort()
	return wrong
}

// restarts returns the faults during which a node's server was not running.
func (x *index) restarts() []history.Episode {
	return slices.DeleteFunc(slices.Clone(x.Faults), func(e history.Episode) bool { return !isRestart(e.Fault) })
}

func isRestart(fault string) bool {
	return fault == plan.Kill || plan.LossOf(fault) == plan.LossAtRestart
}

// isConfirmed reports whether the node extended or set the key of b during s, or had another key when
// the holder asked it to.
func (x *index) isConfirmed(b *history.Belief, node int, s history.Span) bool {
	var asked []history.Span
	if x.Backend == "wire" { // it does not record requests, so they may have arrived at any time
		asked = append(asked, s)
	}

	for i := range x.Events {
		switch e := &x.Events[i]; {
		case e.Node != node || e.Token != b.Token || e.At < s.From || e.At > s.To:
		case e.Kind == history.Kept && e.Until > e.At:
			return true
		case e.Kind == history.Prolongs:
			asked = append(asked, history.Span{From: e.At, To: e.At + x.Timeout})
		}
	}

	return slices.ContainsFunc(x.Keys(), func(k history.Key) bool {
		return k.Node == node && k.Name == b.Name && k.Token != b.Token && slices.ContainsFunc(asked, k.Meets)
	})
}

func unconfirmed(b *history.Belief, node int, back history.Span) Finding {
	return Finding{
		Check: CheckConfirm, Name: b.Name, From: back.From, To: back.To, Clients: []int{b.Client}, Tokens: []string{b.Token},
		Text: fmt.Sprintf("node %d came back at %v, and %s did not confirm its lock %q (token %s) there within %v",
			node, back.From, history.Owner(b.Client), b.Name, short(b.Token), back.Length()),
	}
}
