package history

import (
	"fmt"
	"math"
	"sort"
	"time"
)

// A Belief is a span during which a client believes that it holds a lock. It starts at a token's
// first Holds event and ends at the earliest of Release, Lost, the client's Crash and the expiry
// that the latest Holds event announced. The expiry may move in either direction while the belief
// lasts.
type Belief struct {
	Span
	Holding
	Name  string
	Call  int           // the acquisition; 0 if unknown
	TTL   time.Duration // asked for by that acquisition
	Ended Kind          // the event that ended it; "" if its announced end passed
	Grant bool          // it began with a grant; otherwise it is a revival
	Fence int64         // the lock's; 0: it has none
	Wall  int64         // the client's time of day when the attempt began that got it; 0: unknown

	Asked     time.Duration // beginning of the acquisition
	Until     time.Duration // the end that was announced last
	Released  time.Duration // when Release returned; 0 if it did not
	Extended  bool          // its end was announced more than once
	MovedBack time.Duration // by how much an announcement moved the end back, at most

	Closed   bool // an event ended it, or would have if its end had not passed before
	ClosedAt time.Duration
}

// A Holding identifies a client's lock. It includes the client so that two holders stay distinct
// even if a bug makes their tokens equal.
type Holding struct {
	Client int
	Token  string
}

func holdingOf(e *Event) Holding { return Holding{e.Client, e.Token} }

// A Revival is a belief that began although its token had been granted, given up
// or lost before.
type Revival struct {
	Span // from the end of the belief before
	Holding
	Name string
	Text string // what the token did
}

// RevivedAfterExpiry is the Text of a [Revival] whose lock had expired without being released
// or reported lost.
const RevivedAfterExpiry = "was held again after its end had passed"

// holds begins a belief or changes its end.
func (v *Intervals) holds(e *Event) {
	b := v.latest(holdingOf(e))
	switch {
	case b == nil:
		v.beginBelief(e, nil)
	case e.Call != 0 && b.Call != 0 && e.Call != b.Call || e.Name != b.Name:
		v.revive(e, b, "was granted twice, but each attempt must use a new token")
		v.beginBelief(e, nil)
	case b.Closed:
		if e.At <= b.ClosedAt {
			return // another goroutine recorded it at the same instant
		}
		v.revive(e, b, fmt.Sprintf("was held again after %q", b.Ended))
		v.beginBelief(e, b)
	case e.At > b.To:
		if e.At-b.To > v.grace() {
			v.revive(e, b, RevivedAfterExpiry)
		}
		v.beginBelief(e, b)
	default:
		if back := b.Until - e.Until; back > time.Microsecond { // more than rounding
			b.MovedBack = max(b.MovedBack, back)
		}
		b.To, b.Until = max(e.At, e.Until), e.Until // the client believed in it until now
		b.Extended = true
	}
}

// latest returns the latest belief in a token, or nil.
func (v *Intervals) latest(h Holding) *Belief {
	of := v.byHolding[h]
	if len(of) == 0 {
		return nil
	}
	return &v.Beliefs[of[len(of)-1]]
}

func (v *Intervals) revive(e *Event, b *Belief, text string) {
	v.Revivals = append(v.Revivals, Revival{Span{b.To, e.At}, holdingOf(e), e.Name, text})
}

// believe begins a belief that was granted, or that revives the former one.
func (v *Intervals) beginBelief(e *Event, former *Belief) {
	b := Belief{
		Span: Span{e.At, max(e.At, e.Until)}, Holding: holdingOf(e), Name: e.Name, Call: e.Call,
		Grant: former == nil, Asked: e.At, Until: e.Until, Fence: e.Fence, Wall: e.Wall,
	}
	if former != nil {
		b.Call, b.TTL = former.Call, former.TTL
	} else if c := v.CallOf(e); c != nil {
		b.TTL = c.TTL
		if c.Outcome == Pending {
			c.Outcome, c.To = Granted, e.At
			b.Asked = c.From
		}
	}
	i := len(v.Beliefs)
	v.byHolding[b.Holding] = append(v.byHolding[b.Holding], i)
	v.beliefsByClient[e.Client] = append(v.beliefsByClient[e.Client], i)
	l := v.lock(e.Name)
	l.Beliefs = append(l.Beliefs, i)
	v.Beliefs = append(v.Beliefs, b)
}

// close ends a belief early.
func (b *Belief) close(at time.Duration, by Kind) {
	if b.Closed {
		return
	}
	b.Closed, b.ClosedAt = true, at
	if at <= b.To {
		b.To, b.Ended = at, by
	}
}

// BeliefOf returns the belief that e, of a client with a token, happened under, or
// else the one before e; nil if there is none.
func (v *Intervals) BeliefOf(e *Event) *Belief {
	of := v.byHolding[holdingOf(e)]
	i := sort.Search(len(of), func(i int) bool { return v.Beliefs[of[i]].From > e.At })
	if i == 0 {
		return nil
	}
	return &v.Beliefs[of[i-1]]
}

// Late returns how long after its lock's expiry a Write event happened; zero or less means in time.
// The expiry is the earlier of the event's and the belief's. A late write breaks A4, which no lock
// can prevent.
func (v *Intervals) Late(write *Event) time.Duration {
	end := time.Duration(math.MaxInt64)
	if write.Until != 0 {
		end = write.Until
	}
	if b := v.BeliefOf(write); b != nil {
		end = min(end, b.To)
	}
	return write.At - end
}
