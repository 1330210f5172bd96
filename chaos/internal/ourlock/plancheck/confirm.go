package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

const (
	// maxConfirmPause is the longest pause between a holder's tries to reach a node, or a quorum.
	maxConfirmPause = time.Second
	// confirmRounds counts a running extension, the dial, the read, the confirmation and the repair.
	confirmRounds = 5
	// trackAfter is the age of a lock at which its holder has the nodes track the key.
	trackAfter = 250 * time.Millisecond
)

// Confirmations finds holders that ignored the restart of a node, or a loss that a running node reports, such as
// a flush, an eviction or an early expiry. The holder must extend or repair its key there, or the lock must
// end, within these limits:
//   - a second and five NodeTimeouts after a restart;
//   - 250 ms and five NodeTimeouts after a reported loss, which is 0.5 s by default.
//
// The only exemption is a node that had another key when the holder asked, because a repair never
// overwrites a key.
//
// The check applies if no fault is active during that time. Reported losses do not count as faults for each
// other, but the limit for a restart must have passed since any other fault, because a holder without a
// connection gets no report. The check needs simulated time, Header.Watched, Header.Quick and
// Header.Confirms, and Header.Tracks for reported losses.
func (x *Checker) Confirmations() (wrong check.Findings) {
	if x.lacks(x.exact(), x.watched(), x.quick(), need{x.Confirms, earlierRelease}) {
		return check.Findings{}
	}

	doubts := slices.Concat(x.restartDoubts(), x.lossDoubts())
	x.lacks(need{len(doubts) > 0, "no lock was held for long after a restart or a lost key"})
	for _, d := range doubts {
		if !x.isConfirmed(d.hold, d.node, d.Span) {
			wrong.Add(d.unconfirmed())
		}
	}
	wrong.Sort()
	return wrong
}

// A doubt is a period in which a holder must confirm its lock on a node.
type doubt struct {
	history.Span
	hold  *history.HoldInterval
	node  int
	cause string // what the node did at the start of the period
}

// reconnectLimit is how long a holder may take to confirm its lock on a node that is back.
func (x *Checker) reconnectLimit() time.Duration {
	return x.withDrift(maxConfirmPause + confirmRounds*x.Timeout)
}

func (x *Checker) restartDoubts() (doubts []doubt) {
	isCalm := x.calm(0)
	for _, restart := range x.restarts() {
		back := history.Span{From: restart.To, To: restart.To + x.reconnectLimit()}
		// The nodes of one step come back a few nanoseconds apart.
		afterStep := history.Span{From: back.From + time.Microsecond, To: back.To}

		for i := range x.HoldIntervals {
			b := &x.HoldIntervals[i]
			if b.From <= back.From && b.To > back.To && isCalm(b.Client, afterStep) {
				doubts = append(doubts, doubt{Span: back, hold: b, node: restart.Node, cause: "came back"})
			}
		}
	}
	return doubts
}

func (x *Checker) lossDoubts() (doubts []doubt) {
	if !x.Tracks {
		return nil
	}

	for i := range x.HoldIntervals {
		b := &x.HoldIntervals[i]
		for _, k := range x.keysByToken()[b.Token] {
			due := history.Span{From: k.To, To: k.To + trackAfter + confirmRounds*x.Timeout}
			isHeld := b.From <= due.From && due.To < min(b.To, x.End)
			if isHeld && x.getsReports(b.Client, due) {
				doubts = append(doubts, doubt{Span: due, hold: b, node: k.Node, cause: "lost the key"})
			}
		}
	}
	return doubts
}

// getsReports reports whether the client was running, and connected to all nodes, throughout s.
func (x *Checker) getsReports(client int, s history.Span) bool {
	s.From -= x.reconnectLimit()
	return !slices.ContainsFunc(x.Faults, func(e history.Episode) bool {
		return (e.Client == 0 || e.Client == client) && !onlyLosesKeys(e.Fault) && e.Meets(s)
	})
}

// onlyLosesKeys reports whether the fault can remove keys, but leaves the node serving its connections.
func onlyLosesKeys(fault string) bool {
	f, _ := plan.Find(fault)
	return f.On == plan.ServerClocks || plan.LossOf(fault) != plan.NoLoss && !isRestart(fault)
}

// restarts returns the faults during which a node's server was not running.
func (x *Checker) restarts() []history.Episode {
	return slices.DeleteFunc(slices.Clone(x.Faults), func(e history.Episode) bool { return !isRestart(e.Fault) })
}

func isRestart(fault string) bool {
	return fault == plan.Kill || plan.LossOf(fault) == plan.LossAtRestart
}

// isConfirmed reports whether the node extended or set the key of b during s, or had another key when
// the holder asked it to.
func (x *Checker) isConfirmed(b *history.HoldInterval, node int, s history.Span) bool {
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

func (d *doubt) unconfirmed() check.Finding {
	b := d.hold
	return check.Finding{
		Check: CheckConfirm, Name: b.Name, From: d.From, To: d.To, Clients: []int{b.Client}, Tokens: []string{b.Token},
		Text: fmt.Sprintf("node %d %s at %v, and %s did not confirm its lock %q (token %s) there within %v",
			d.node, d.cause, d.From, history.Owner(b.Client), b.Name, check.ShortToken(b.Token), d.Length()),
	}
}
