package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Order finds queued callers that were overtaken by too many later callers of another client. Local
// handoffs and requests at the moment of a handoff may overtake. The check applies only to
// simulated time, and skips calls during or shortly after a fault.
func Order(h *history.History) Findings { return newIndex(h).turns() }

// The limit on later callers of one other client that may overtake a queued caller: two sequences
// of local handoffs, four if callers that do not queue intervene, and one more for each earlier
// caller of its own client that gave up the client's place in the queue.
const (
	maxRun         = 9
	maxPasses      = 2 * maxRun
	maxPassesMixed = 4 * maxRun
)

func (x *index) turns() (wrong Findings) {
	if !x.Exact || !x.Reliable {
		return Findings{}
	}
	calm := x.undisturbed(3 * x.pause()) // a client that died in its turn may hold up the others of its queue for so long
	for _, l := range x.Locks {
		most := maxPasses
		if slices.ContainsFunc(l.Calls, func(i int) bool { return x.Calls[i].Try || x.Calls[i].Polls }) {
			most = maxPassesMixed
		}
		for _, i := range l.Calls {
			c := &x.Calls[i]
			if c.Try || c.Polls || c.Set != 0 || !calm(c.Span) {
				continue
			}
			most := most + maxRun*x.gaveUpBefore(l, c)
			if client, passes := x.passedBy(l, c); passes > most {
				wrong.add(func() Finding {
					return Finding{
						Check: CheckOrder, Name: c.Name, From: c.From, To: c.To, Clients: []int{c.Client, client},
						Text: fmt.Sprintf("%s queued for %q for %v while %d later callers of %s acquired it, want at most %d",
							history.Owner(c.Client), c.Name, c.Length(), passes, history.Owner(client), most),
					}
				})
			}
		}
	}
	return wrong
}

// passedBy returns the client whose later callers overtook c most often, and that count.
func (x *index) passedBy(l *history.Lock, c *history.Call) (client, passes int) {
	by := map[int]int{}
	for _, i := range l.Beliefs {
		b := &x.Beliefs[i]
		if b.Grant && b.Client != c.Client && b.Asked > c.From && b.From < c.To && x.queues(b) {
			if by[b.Client]++; by[b.Client] > passes {
				client, passes = b.Client, by[b.Client]
			}
		}
	}
	return client, passes
}

// gaveUpBefore returns the number of earlier callers of the same client that failed while c waited.
func (x *index) gaveUpBefore(l *history.Lock, c *history.Call) (callers int) {
	for _, i := range l.Calls {
		if o := &x.Calls[i]; o.Client == c.Client && o.Outcome == history.Refused && o.From < c.From && o.To > c.From && o.To < c.To {
			callers++
		}
	}
	return callers
}

// queues reports whether the lock was requested by a caller that queues.
func (x *index) queues(b *history.Belief) bool {
	c := x.CallOf(&history.Event{Call: b.Call, Client: b.Client})
	return c != nil && !c.Try && !c.Polls && c.Set == 0
}

// undisturbed returns a function that reports whether no fault was active during s or the given
// time before it.
func (x *index) undisturbed(before time.Duration) func(s history.Span) bool {
	all := &history.Overlay{}
	for i := range x.Faults {
		all.Add(x.Faults[i].Span)
	}
	all.Sort()
	return func(s history.Span) bool { return all.Count(history.Span{From: s.From - before, To: s.To}) == 0 }
}
