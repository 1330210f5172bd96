package plancheck

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A Checker adds the data that the checks of our client need to a [check.Index], and collects their
// results.
type Checker struct {
	*check.Index
	starts    []*history.Event // the Started events, in time order
	disrupted disruptions

	interrupts map[int]string // the interrupt marks, by call number
	skipsHeld  map[int]bool   // the calls with the option SkipHeld, by number

	// These values are built on first use. All checks share them, and must not modify them.
	keysByToken  func() map[string][]history.Key
	ticketDuties func() map[string]duty
	ends         func() *ends

	results []checked // the results of the checks that have run
	skipped string    // why the running check does not apply; see lacks
}

// NewChecker returns a checker for h, which must not change while the checker is in use.
func NewChecker(h *history.History) *Checker {
	x := &Checker{Index: check.NewIndex(h), interrupts: map[int]string{}, skipsHeld: map[int]bool{}}

	x.disrupted = newDisruptions(x.Intervals)
	x.keysByToken = sync.OnceValue(x.groupKeysByToken)
	x.ticketDuties = sync.OnceValue(x.findTicketDuties)
	x.ends = sync.OnceValue(x.findEnds)

	for i := range x.Events {
		switch e := &x.Events[i]; {
		case e.Kind == history.Started:
			x.starts = append(x.starts, e)
		case e.Kind == history.Begin && e.Text == history.SkipHeld:
			x.skipsHeld[e.Call] = true
		case e.Kind == history.Failed && history.IsInterruptMark(e.Text):
			x.interrupts[e.Call] = e.Text
		}
	}
	return x
}

func (x *Checker) groupKeysByToken() map[string][]history.Key {
	by := map[string][]history.Key{}
	for _, k := range x.Keys() {
		by[k.Token] = append(by[k.Token], k)
	}
	return by
}

// callOf returns the acquire call of a hold interval, or a zero Call if the call is unknown.
func (x *Checker) callOf(b *history.HoldInterval) history.Call {
	if c := x.CallOf(&history.Event{Call: b.Call, Client: b.Client}); c != nil {
		return *c
	}
	return history.Call{}
}

// sinceAcquire returns the span from the acquire call of e's lock to e. The span starts with the
// run if the lock is unknown.
func (x *Checker) sinceAcquire(e *history.Event) history.Span {
	if b := x.HoldIntervalOf(e); b != nil {
		return history.Span{From: x.callOf(b).From, To: e.At}
	}
	return history.Span{To: e.At}
}

// lease returns how long a key of the longest TTL in use may live.
func (x *Checker) lease() time.Duration { return x.withDrift(x.MaxTTL) }

// withDrift returns how long d lasts on the slowest clock that assumption A1 allows.
func (x *Checker) withDrift(d time.Duration) time.Duration {
	return d + time.Duration(float64(d)*x.Drift)
}

// calm returns a function that reports whether the nodes, the network and the given client were all
// free of faults from s.From-before to s.To.
func (x *Checker) calm(before time.Duration) func(client int, s history.Span) bool {
	nodeFaults := x.NodeFaults()
	_, faultsOf := x.clientFaults()
	return func(client int, s history.Span) bool {
		s.From -= before
		return !nodeFaults.Meet(s) && faultsOf[client].Count(s) == 0
	}
}

// A link is the path between a node and a client. 0 stands for all nodes or all clients.
type link struct{ node, client int }

// healthyNodes returns a function that lists the nodes that a client could reach without a fault
// from s.From-before to s.To. The list is empty if the client itself had a fault in that time.
func (x *Checker) healthyNodes(before time.Duration) func(client int, s history.Span) []int {
	faults := overlays[link]{}
	for i := range x.Faults {
		e := &x.Faults[i]
		faults.add(link{e.Node, e.Client}, e.Span)
	}
	faults.sort()
	return func(client int, s history.Span) (nodes []int) {
		s.From -= before
		met := func(node, client int) bool { return faults[link{node, client}].Count(s) > 0 }
		if met(0, client) || met(0, 0) {
			return nil
		}
		for node := 1; node <= x.Nodes; node++ {
			if !met(node, 0) && !met(node, client) {
				nodes = append(nodes, node)
			}
		}
		return nodes
	}
}

// overlays groups spans by key. Call sort after the last add and before the first Count.
type overlays[K comparable] map[K]*history.Overlay

func (o overlays[K]) add(key K, s history.Span) {
	if o[key] == nil {
		o[key] = &history.Overlay{}
	}
	o[key].Add(s)
}

func (o overlays[K]) sort() {
	for _, overlay := range o {
		overlay.Sort()
	}
}

// clientFaults returns the spans of the faults that affect only a client, both combined and grouped
// by client.
func (x *Checker) clientFaults() (all *history.Overlay, of overlays[int]) {
	all, of = &history.Overlay{}, overlays[int]{}
	for i := range x.Faults {
		e := &x.Faults[i]
		if !e.OfClient() {
			continue
		}
		all.Add(e.Span)
		of.add(e.Client, e.Span)
	}
	all.Sort()
	of.sort()
	return all, of
}
