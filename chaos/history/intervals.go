package history

import (
	"cmp"
	"slices"
	"time"
)

// Intervals are what lasted during a run: calls, beliefs and faults, each from its
// first event to its last. Checks, reports and pictures all take them from here.
// Indices refer to the fields of this struct.
type Intervals struct {
	*History
	Events  []Event       // by time
	InOrder bool          // they were recorded in that order
	End     time.Duration // time of the last event

	Calls    []Call    // by their beginning
	Beliefs  []Belief  // by their beginning
	Revivals []Revival // beliefs that should not have begun
	Faults   []Episode // by their beginning
	Locks    []*Lock   // in the order of their first event

	Healed  time.Duration // the last Healed event; -1: none
	Calm    time.Duration // the last Calm event; -1: none
	Crashes map[int]int   // how many, by client

	byName          map[string]*Lock
	byCall          map[int]int
	byHolding       map[Holding][]int // beliefs
	beliefsByClient map[int][]int     // by client: beliefs since its last crash
	callsByClient   map[int][]int     // by client: calls since its last crash
	faults          openFaults
}

// A Lock is what concerns one name.
type Lock struct {
	Name    string
	Calls   []int
	Beliefs []int
	Writes  []int // events
	Raises  []int // events: calls of RaiseFence that succeeded
}

// Intervals walks over the events of h once.
func (h *History) Intervals() *Intervals {
	v := &Intervals{
		History: h, Events: h.Events, Healed: -1, Calm: -1, Crashes: map[int]int{},
		byName: map[string]*Lock{}, byCall: map[int]int{}, byHolding: map[Holding][]int{},
		beliefsByClient: map[int][]int{}, callsByClient: map[int][]int{},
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

// crash ends all that the client does. Each belief and each call is ended by one
// crash at most, so that all crashes together take linear time.
func (v *Intervals) crash(e *Event) {
	for _, b := range v.beliefsByClient[e.Client] {
		v.Beliefs[b].close(e.At, Crash)
	}
	for _, i := range v.callsByClient[e.Client] {
		if c := &v.Calls[i]; c.Outcome == Pending {
			c.Outcome, c.To = Crashed, e.At
		}
	}
	delete(v.beliefsByClient, e.Client)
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

// grace is how long after an extension its Holds event may be recorded: in real time the
// goroutine that does so may be late.
func (v *Intervals) grace() time.Duration {
	if v.Exact {
		return 0
	}
	return v.Timeout
}
