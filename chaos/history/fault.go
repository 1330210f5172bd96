package history

import (
	"slices"
	"time"
)

// A FaultSize holds the parameters with which a fault was injected.
type FaultSize struct {
	Targets int           `json:"targets"`          // how many nodes it hit at once, or clients for a fault of clients
	Holder  bool          `json:"holder,omitempty"` // it waited for a held lock
	By      time.Duration `json:"by,omitempty"`     // the clock step, delay, idle time or age of the snapshot
	Rate    float64       `json:"rate,omitempty"`   // the clock's rate relative to true time
	Reply   string        `json:"reply,omitempty"`  // the error that the node replied with
}

// An Episode is one fault on one target, from its Fault event to its Heal event, to
// Healed or to the end of the history.
type Episode struct {
	Span
	Fault  string
	Node   int       // 0 if the fault targets no node
	Client int       // 0 if it targets no client; if Node is set too, it targets their connection
	Size   FaultSize // zero in the histories of earlier releases
	Seen   bool
	Looks  []string // human-readable evidence that the fault took effect
}

// OfClient reports whether the fault acted on a client and on no node.
func (e *Episode) OfClient() bool { return e.Node == 0 && e.Client != 0 }

// A target is what a fault acts on.
type target struct {
	fault        string
	node, client int
}

// anyClient matches every connection of a node, because a node's Seen event may not identify the
// affected client.
const anyClient = -1

func targetOf(e *Event) target { return target{e.Fault, e.Node, e.Client} }

type openFaults struct {
	open   map[target][]int // indexes of active episodes, oldest first
	latest map[target]int
}

func (v *Intervals) beginFault(e *Event) {
	t, i := targetOf(e), len(v.Faults)
	v.faults.open[t] = append(v.faults.open[t], i)
	v.faults.latest[t] = i
	v.faults.latest[target{t.fault, t.node, anyClient}] = i
	v.Faults = append(v.Faults, Episode{Span: Span{From: e.At}, Fault: e.Fault, Node: e.Node, Client: e.Client})
	if e.Size != nil {
		v.Faults[i].Size = *e.Size
	}
}

func (v *Intervals) endFault(e *Event) {
	t := targetOf(e)
	if open := v.faults.open[t]; len(open) > 0 {
		v.Faults[open[0]].To = e.At
		v.faults.open[t] = open[1:]
	}
}

func (v *Intervals) endFaults(at time.Duration) {
	for _, open := range v.faults.open {
		for _, i := range open {
			v.Faults[i].To = at
		}
	}
	clear(v.faults.open)
}

// confirmFault handles a Seen event: it marks the fault's latest episode as having taken effect.
func (v *Intervals) confirmFault(e *Event) {
	t := targetOf(e)
	if t.node != 0 && t.client == 0 {
		t.client = anyClient
	}
	if i, ok := v.faults.latest[t]; ok {
		v.Faults[i].Seen = true
		v.Faults[i].Looks = append(v.Faults[i].Looks, e.Text)
	}
}

// GrantsDuringFaults returns the number of locks that were granted while a fault was active.
func (v *Intervals) GrantsDuringFaults() (count int) {
	for i := range v.HoldIntervals {
		b := &v.HoldIntervals[i]
		if b.Grant && slices.ContainsFunc(v.Faults, func(e Episode) bool { return e.From <= b.From && b.From < e.To }) {
			count++
		}
	}
	return count
}

// LastFault returns the end of the last fault of nodes or the network.
func (v *Intervals) LastFault() (last time.Duration) {
	for i := range v.Faults {
		if e := &v.Faults[i]; !e.OfClient() {
			last = max(last, e.To)
		}
	}
	return last
}
