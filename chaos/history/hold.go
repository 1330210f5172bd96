package history

import (
	"fmt"
	"math"
	"sort"
	"time"
)

// A HoldInterval is a span during which a client considers itself the holder of a lock.
// It starts at a token's first Holds event and ends at the earliest of Release, Lost, the client's
// Crash and the expiry in the latest Holds event. The expiry may move in either direction during
// the interval.
type HoldInterval struct {
	Span
	Holding
	Name  string
	Call  int           // number of the acquire call; 0 if unknown
	TTL   time.Duration // the TTL that the call requested
	Ended Kind          // kind of the event that ended the interval; "" if the lock expired
	Grant bool          // true if the interval began with a grant, false for a Revival
	Fence int64         // the lock's fencing token; 0 if it has none
	Wall  int64         // client's wall-clock time when the winning attempt began; 0 if unknown

	Asked     time.Duration // when the acquire call began
	Until     time.Duration // the expiry in the latest Holds event
	Released  time.Duration // when Release returned; 0 if it did not
	Extended  bool          // the interval has more than one Holds event
	MovedBack time.Duration // the largest amount by which a Holds event moved the expiry earlier

	Closed   bool // a Release, Lost or Crash event was recorded, possibly after the expiry
	ClosedAt time.Duration
}

// A Holding identifies a client's lock. It includes the client so that two holders stay distinct
// even if a bug makes their tokens equal.
type Holding struct {
	Client int
	Token  string
}

func holdingOf(e *Event) Holding { return Holding{e.Client, e.Token} }

// A Revival records that a client held a token again after the token had already been granted,
// released, lost or had expired.
type Revival struct {
	Span // from the end of the previous hold interval to the start of the new one
	Holding
	Name string
	Text string // description of the revival, for reports
}

// RevivedAfterExpiry is the Text of a [Revival] whose lock had expired without being released
// or reported lost.
const RevivedAfterExpiry = "was held again after its end had passed"

// holds handles a Holds event, which starts a hold interval or changes its expiry.
func (v *Intervals) holds(e *Event) {
	b := v.latest(holdingOf(e))
	switch {
	case b == nil:
		v.beginHoldInterval(e, nil)
	case e.Call != 0 && b.Call != 0 && e.Call != b.Call || e.Name != b.Name:
		v.revive(e, b, "was granted twice, but each attempt must use a new token")
		v.beginHoldInterval(e, nil)
	case b.Closed:
		if e.At <= b.ClosedAt {
			return // another goroutine recorded the end at the same instant
		}
		v.revive(e, b, fmt.Sprintf("was held again after %q", b.Ended))
		v.beginHoldInterval(e, b)
	case e.At > b.To:
		if e.At-b.To > v.grace() {
			v.revive(e, b, RevivedAfterExpiry)
		}
		v.beginHoldInterval(e, b)
	default:
		if back := b.Until - e.Until; back > time.Microsecond { // ignore rounding errors
			b.MovedBack = max(b.MovedBack, back)
		}
		b.To, b.Until = max(e.At, e.Until), e.Until // the client held the lock at least until this event
		b.Extended = true
	}
}

func (v *Intervals) latest(h Holding) *HoldInterval {
	of := v.byHolding[h]
	if len(of) == 0 {
		return nil
	}
	return &v.HoldIntervals[of[len(of)-1]]
}

func (v *Intervals) revive(e *Event, b *HoldInterval, text string) {
	v.Revivals = append(v.Revivals, Revival{Span{b.To, e.At}, holdingOf(e), e.Name, text})
}

// beginHoldInterval starts a hold interval. former is the interval that it revives, or nil for a
// grant.
func (v *Intervals) beginHoldInterval(e *Event, former *HoldInterval) {
	b := HoldInterval{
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
	i := len(v.HoldIntervals)
	v.byHolding[b.Holding] = append(v.byHolding[b.Holding], i)
	v.holdsByClient[e.Client] = append(v.holdsByClient[e.Client], i)
	l := v.lock(e.Name)
	l.HoldIntervals = append(l.HoldIntervals, i)
	v.HoldIntervals = append(v.HoldIntervals, b)
}

// close ends the hold interval because of an event, unless the lock had already expired.
func (b *HoldInterval) close(at time.Duration, by Kind) {
	if b.Closed {
		return
	}
	b.Closed, b.ClosedAt = true, at
	if at <= b.To {
		b.To, b.Ended = at, by
	}
}

// HoldIntervalOf returns the latest hold interval of e's client and token that began at or before
// e, or nil if there is none. The interval may have ended before e.
func (v *Intervals) HoldIntervalOf(e *Event) *HoldInterval {
	of := v.byHolding[holdingOf(e)]
	i := sort.Search(len(of), func(i int) bool { return v.HoldIntervals[of[i]].From > e.At })
	if i == 0 {
		return nil
	}
	return &v.HoldIntervals[of[i-1]]
}

// Late returns how long after its lock's expiry a Write event happened; zero or less means in time.
// The expiry is the earlier of the event's Until and the end of the hold interval. A late write
// breaks assumption A4, which no lock can prevent.
func (v *Intervals) Late(write *Event) time.Duration {
	end := time.Duration(math.MaxInt64)
	if write.Until != 0 {
		end = write.Until
	}
	if b := v.HoldIntervalOf(write); b != nil {
		end = min(end, b.To)
	}
	return write.At - end
}
