package plancheck

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// LeakedKeys lists the keys and goroutines that a run leaked, and the keys that it wrongly deleted.
type LeakedKeys struct {
	Orphans    check.Findings // keys without a holder, found after their cleanup deadline
	Foreign    check.Findings // keys that were deleted on behalf of another token
	WithoutTTL check.Findings // keys that would never expire
	Goroutines int            // goroutines still running at the end of the run
	Lingering  int            // keys without a holder, found before their cleanup deadline
}

// Hygiene finds keys that should not exist, and keys that were deleted on behalf of another token.
//
// After the [history.Calm] event no client holds a lock. Every node must then be free of the keys
// of failed attempts by two deadlines:
//   - The first is the longest TTL, on the slowest clock, after the last event that can have left a
//     key. These events are Calm, the end of the last fault (which may deliver a delayed SET), the
//     last client crash, and the last recorded time that the node set the key.
//   - The second, much earlier, is Header.Clean after Calm. By then the client has asked every
//     reachable node to delete its key. This deadline needs Header.Reliable and Header.Prompt,
//     because a duplicated request may queue for the lock again and set its key much later. The
//     last fault and the last crash must also be more than one TTL before Calm. The keys of an
//     unused ticket, or of a lock that was lost and never released, may stay until they expire.
func (x *Checker) Hygiene() LeakedKeys {
	var d LeakedKeys
	limit, strict := x.orphanLimit()
	heldUntil := map[string]time.Duration{} // the end of each token's last hold interval
	abandoned := map[string]bool{}
	for i := range x.HoldIntervals {
		b := &x.HoldIntervals[i]
		heldUntil[b.Token] = max(heldUntil[b.Token], b.To)
		abandoned[b.Token] = b.Ended == history.Lost && b.Released == 0
	}
	tickets := x.ticketDuties()
	type key struct {
		node        int
		name, token string
	}
	kept := map[key]time.Duration{} // when each key was last set
	for i := range x.Events {
		e := &x.Events[i]
		k := key{e.Node, e.Name, e.Token}
		switch e.Kind {
		case history.Kept:
			kept[k] = e.At
			if e.Until == 0 {
				d.WithoutTTL.Add(leftover(e, "node %d set the key of token %s without a TTL"))
			}
		case history.Deleted:
			if e.By != e.Token {
				f := leftover(e, "node %d deleted the key of token %s for token "+check.ShortToken(e.By))
				f.Tokens = append(f.Tokens, e.By)
				d.Foreign.Add(f)
			}
		case history.Found:
			at := limit
			if d, isTicket := tickets[e.Token]; !strict || isTicket && d.client == 0 {
				at = max(limit, kept[k]+x.lease()+1)
			}
			if strict && abandoned[e.Token] {
				at = max(at, heldUntil[e.Token]+x.lease()+1)
			}
			switch {
			case e.Until == 0:
				d.WithoutTTL.Add(leftover(e, "node %d has the key of token %s without a TTL"))
			case x.Calm < 0 || e.At < x.Calm || heldUntil[e.Token] >= e.At:
			case e.At >= at:
				d.Orphans.Add(leftover(e, "node %d still had the key of token %s, "+(e.At-x.Calm).String()+" after all locks were released"))
			default:
				d.Lingering++
			}
		case history.End:
			d.Goroutines += max(e.Count, 0)
		}
	}
	return d
}

// orphanLimit returns the time after which no orphaned key may exist, and whether the limit applies
// even if the node set the key later.
func (x *Checker) orphanLimit() (at time.Duration, strict bool) {
	expired := x.lease() + 1 // a key may still be found at the instant of its expiry
	lastFault := max(x.LastFault(), x.lastCrash())
	if x.Reliable && x.Prompt && lastFault+x.lease() < x.Calm {
		return x.Calm + min(x.Clean, expired), true
	}
	return max(x.Calm, lastFault) + expired, false
}

// leftover returns the finding for a key that should not exist. text is a format with verbs for the
// node and the token.
func leftover(e *history.Event, text string) check.Finding { return keyFinding(CheckHygiene, e, text) }

// keyFinding returns a check's finding about a key. text is a format with verbs for the node and
// the token.
func keyFinding(name string, e *history.Event, text string) check.Finding {
	f := check.Finding{
		Check: name, Name: e.Name, From: e.At, To: max(e.At, e.Until), Tokens: []string{e.Token},
		Text: fmt.Sprintf(text, e.Node, check.ShortToken(e.Token)),
	}
	if e.Client != 0 {
		f.Clients = []int{e.Client}
	}
	return f
}

// Prolonged finds keys that a client extended or repaired after it had called Release, when it may
// only delete them. Detach waits for outstanding requests, so the same applies once it has
// returned. Only simulated clusters record requests.
func (x *Checker) Prolonged() (wrong check.Findings) {
	released := map[history.Holding]bool{}
	for i := range x.Events {
		e := &x.Events[i]
		key := history.Holding{Client: e.Client, Token: e.Token}
		switch {
		case e.Kind == history.Release && e.Ticket == "", e.Kind == history.Detached:
			released[key] = true
		case e.Kind == history.Prolongs && released[key]:
			wrong.Add(leftover(e, "node %d was sent "+displayed(e.Text)+" of token %s after its release"))
		}
	}
	return wrong
}

// lastCrash returns the time of the last client crash. A crashed client's keys stay until they
// expire.
func (x *Checker) lastCrash() (last time.Duration) {
	for i := range x.Events {
		if x.Events[i].Kind == history.Crash {
			last = x.Events[i].At
		}
	}
	return last
}
