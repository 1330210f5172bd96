package history

import (
	"cmp"
	"slices"
	"time"
)

// Intervals holds the calls, lock holds and faults of a run as time spans, derived from its events.
// Checks, reports and timelines all use these spans. Indexes refer to the slices of this struct.
type Intervals struct {
	*History
	Events  []Event       // sorted by time
	InOrder bool          // History.Events was already sorted by time
	End     time.Duration // time of the last event

	Calls         []Call         // sorted by start time
	HoldIntervals []HoldInterval // sorted by start time
	Revivals      []Revival      // tokens that were wrongly held again
	Faults        []Episode      // sorted by start time
	Locks         []*Lock        // in the order of their first event

	Healed  time.Duration // time of the last Healed event, or -1
	Calm    time.Duration // time of the last Calm event, or -1
	Crashes map[int]int   // number of crashes by client

	byName        map[string]*Lock
	byCall        map[int]int
	byHolding     map[Holding][]int // indexes into HoldIntervals
	holdsByClient map[int][]int     // indexes into HoldIntervals, since the client's last crash
	callsByClient map[int][]int     // indexes into Calls, since the client's last crash
	faults        openFaults
}

// A Lock lists the calls, holds and events of one lock name, as indexes into [Intervals].
type Lock struct {
	Name          string
	Calls         []int
	HoldIntervals []int
	Writes        []int // indexes of Write events
	Raises        []int // indexes of successful Raised events
}

// Intervals derives the intervals of h in one pass over its events.
func (h *History) Intervals() *Intervals {
	v := &Intervals{
		History: h, Events: h.Events, Healed: -1, Calm: -1, Crashes: map[int]int{},
		byName: map[string]*Lock{}, byCall: map[int]int{}, byHolding: map[Holding][]int{},
		holdsByClient: map[int][]int{}, callsByClient: map[int][]int{},
		faults: openFaults{open: map[target][]int{}, latest: map[target]int{}},
	}
	byTime := func(a, b Event) int { return cmp.Compare(a.At, b.At) }
	if v.InOrder = slices.IsSortedFunc(v.Events, byTime); !v.InOrder {
		v.Events = slices.Clone(v.Events)
		slices.SortStableFunc(v.Events, byTime)
	}
	if len(v.Events) > 0 {
		v.End = v.Events[len(v.Events)-1].At
	}
	for i := range v.Events {
		v.add(i, &v.Events[i])
	}
	for i := range v.Calls {
		if c := &v.Calls[i]; c.Outcome == Pending {
			c.To = v.End
		}
	}
	v.endFaults(v.End)
	return v
}

func (v *Intervals) add(i int, e *Event) {
	switch e.Kind {
	case Begin:
		v.begin(e)
	case Holds:
		v.holds(e)
	case Failed:
		if c := v.CallOf(e); c != nil && c.Outcome == Pending {
			c.Outcome, c.To, c.Class, c.Holder = Refused, e.At, e.Class, e.Holder
		}
	case Release, Lost:
		if b := v.latest(holdingOf(e)); b != nil {
			b.close(e.At, e.Kind)
		}
	case Released:
		if b := v.latest(holdingOf(e)); b != nil && b.Released == 0 {
			b.Released = e.At
		}
	case Crash:
		v.crash(e)
	case Write:
		l := v.lock(e.Name)
		l.Writes = append(l.Writes, i)
	case Raised:
		if e.Class == OK {
			l := v.lock(e.Name)
			l.Raises = append(l.Raises, i)
		}
	case Fault:
		v.beginFault(e)
	case Heal:
		v.endFault(e)
	case Seen:
		v.confirmFault(e)
	case Healed:
		v.Healed = e.At
		v.endFaults(e.At)
	case Calm:
		v.Calm = e.At
	}
}

// crash ends the client's holds and pending calls. It then clears the client's indexes, so that
// handling all crashes takes linear time.
func (v *Intervals) crash(e *Event) {
	for _, b := range v.holdsByClient[e.Client] {
		v.HoldIntervals[b].close(e.At, Crash)
	}
	for _, i := range v.callsByClient[e.Client] {
		if c := &v.Calls[i]; c.Outcome == Pending {
			c.Outcome, c.To = Crashed, e.At
		}
	}
	delete(v.holdsByClient, e.Client)
	delete(v.callsByClient, e.Client)
	v.Crashes[e.Client]++
}

func (v *Intervals) lock(name string) *Lock {
	l := v.byName[name]
	if l == nil {
		l = &Lock{Name: name}
		v.byName[name] = l
		v.Locks = append(v.Locks, l)
	}
	return l
}

// grace returns how late the Holds event of an extension may be recorded. In real time, the
// goroutine that records the event can be delayed.
func (v *Intervals) grace() time.Duration {
	if v.Exact {
		return 0
	}
	return v.Timeout
}
