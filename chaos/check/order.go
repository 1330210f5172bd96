package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Order finds callers that queued for a lock and were passed over by more callers of one other client
// than that may have before them: those to whom the lock goes on within the client, and those who
// asked at the moment of a handover. It judges only simulated time, and no call during which a fault
// acted, or shortly before.
func Order(h *history.History) Findings { return newIndex(h).turns() }

// How many later callers of one other client may get the lock before a caller that queues: two
// runs within that client, four where callers that do not queue come in between, and one for each
// caller of its own client that gave up before it, with the client's place in the queue.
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

// passedBy returns the other client whose later callers passed c over most often, and how often.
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

// gaveUpBefore returns how many callers of the same client that were before c have failed while c waited.
func (x *index) gaveUpBefore(l *history.Lock, c *history.Call) (callers int) {
	for _, i := range l.Calls {
		if o := &x.Calls[i]; o.Client == c.Client && o.Outcome == history.Refused && o.From < c.From && o.To > c.From && o.To < c.To {
			callers++
		}
	}
	return callers
}

// queues reports whether the lock was asked for by a caller that queues.
func (x *index) queues(b *history.Belief) bool {
	c := x.CallOf(&history.Event{Call: b.Call, Client: b.Client})
	return c != nil && !c.Try && !c.Polls && c.Set == 0
}

// undisturbed returns what reports whether no fault acted at all during s, nor for that long before.
func (x *index) undisturbed(before time.Duration) func(s history.Span) bool {
	all := &history.Overlay{}
	for i := range x.Faults {
		all.Add(x.Faults[i].Span)
	}
	all.Sort()
	return func(s history.Span) bool { return all.Count(history.Span{From: s.From - before, To: s.To}) == 0 }
}
