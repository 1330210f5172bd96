package plancheck

import (
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A renewal is a lock that is kept alive.
type renewal struct {
	*history.Event     // the Renews event that started the keep-alive
	times          int // the number of extensions since that event
}

// exceeds counts the extension e, and reports whether it exceeds the client's keep-alive limit.
func (r *renewal) exceeds(e *history.Event) bool {
	r.times++
	return r.Count > 0 && r.times > r.Count || r.Until > 0 && e.Until > r.Until+timerSlack
}

// Renewals checks keep-alive. It applies only to simulated time. It finds
//   - a lock that was extended more often, or for longer, than its client allowed;
//   - a lock without such a limit that was lost although the network was reliable, and during the
//     preceding TTL either no node had a fault, or a quorum without faults had the key. TTLs below
//     three times NodeTimeout are excluded, because a few slow replies use them up. Regained
//     keys count as in [Checker.Losses].
//
// A lock is exempt once its client has been paused or has had a clock fault since the acquire call.
func (x *Checker) Renewals() (wrong check.Findings) {
	if x.lacks(x.exact()) {
		return wrong
	}
	wasExtendable, of := x.extendable(), map[history.Holding]*renewal{}
	for i := range x.Events {
		e := &x.Events[i]
		holding := history.Holding{Client: e.Client, Token: e.Token}
		r := of[holding]
		text := ""
		switch {
		case e.Kind == history.Renews:
			of[holding] = &renewal{Event: e}
		case r == nil, x.disrupted.timers[e.Client].Meet(x.sinceAcquire(e)):
		case e.Kind == history.Holds && r.exceeds(e):
			text = fmt.Sprintf("was extended %d times, to %v, which exceeds its client's limit", r.times, e.Until)
		case e.Kind == history.Lost && r.Count == 0 && r.Until == 0 && wasExtendable(e):
			text = "was lost although it was kept alive and no fault interfered"
		}
		if text != "" {
			wrong.Add(check.Finding{
				Check: CheckLoss, Name: e.Name, From: r.At, To: e.At, Clients: []int{e.Client}, Tokens: []string{e.Token},
				Text: fmt.Sprintf("the lock %q of %s (token %s) %s", e.Name, history.Owner(e.Client), check.ShortToken(e.Token), text),
			})
		}
	}
	return wrong
}

// extendable returns a function that reports whether no fault can have prevented the extension of a
// lost lock.
func (x *Checker) extendable() func(lost *history.Event) bool {
	nodeFaults, healthyNodes := x.NodeFaults(), x.healthyNodes(redial)
	return func(lost *history.Event) bool {
		b := x.HoldIntervalOf(lost)
		if b == nil || b.TTL < 3*x.Timeout || !x.Reliable {
			return false
		}
		lastTTL := history.Span{From: lost.At - x.lease() - 2*x.Timeout, To: lost.At}
		if !nodeFaults.Meet(lastTTL) {
			return true
		}

		healthy, voters := healthyNodes(lost.Client, lastTTL), 0
		for _, k := range x.provenKeys(b, lost.At) {
			if k.From <= max(b.From, lastTTL.From) && k.To >= lost.At && slices.Contains(healthy, k.Node) {
				voters++
			}
		}
		return voters >= x.Quorum
	}
}
