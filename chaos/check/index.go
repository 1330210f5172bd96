package check

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// An index is what all checkers know of a history.
type index struct {
	*history.Intervals
	starts    []*history.Event // the Started events, by time
	disrupted disruptions

	maskedSteps map[int]history.Spans // by node: its clock steps, if the clients use the loss guard

	results []checked // of the checks that have run
	skipped string    // why the running check does not apply; see lacks
}

func newIndex(h *history.History) *index {
	x := &index{Intervals: h.Intervals()}
	x.disrupted, x.maskedSteps = newDisruptions(x.Intervals), maskedSteps(x.Intervals)
	for i := range x.Events {
		if e := &x.Events[i]; e.Kind == history.Started {
			x.starts = append(x.starts, e)
		}
	}
	return x
}

// callOf returns the call that began the belief, or a zero Call if it is unknown.
func (x *index) callOf(b *history.Belief) history.Call {
	if c := x.CallOf(&history.Event{Call: b.Call, Client: b.Client}); c != nil {
		return *c
	}
	return history.Call{}
}

// sinceAcquire returns the span from the acquire call of e's lock to e. The span starts with the run
// if the lock is unknown.
func (x *index) sinceAcquire(e *history.Event) history.Span {
	if b := x.BeliefOf(e); b != nil {
		return history.Span{From: x.callOf(b).From, To: e.At}
	}
	return history.Span{To: e.At}
}

// lease returns how long a key of the longest TTL in use may live.
func (x *index) lease() time.Duration { return x.withDrift(x.MaxTTL) }

// withDrift returns how long d takes on the slowest clock in model.
func (x *index) withDrift(d time.Duration) time.Duration {
	return d + time.Duration(float64(d)*x.Drift)
}

// nodeFaults returns when faults acted on nodes or the network.
func (x *index) nodeFaults() history.Spans {
	var all []history.Span
	for i := range x.Faults {
		if e := &x.Faults[i]; !e.OfClient() {
			all = append(all, e.Span)
		}
	}
	return history.Union(all, 0)
}

// calm returns what reports whether no fault acted on nodes, the network or the client during s,
// nor for that long before.
func (x *index) calm(before time.Duration) func(client int, s history.Span) bool {
	nodeFaults := x.nodeFaults()
	_, faultsOf := x.clientFaults()
	return func(client int, s history.Span) bool {
		s.From -= before
		return !nodeFaults.Meet(s) && faultsOf[client].Count(s) == 0
	}
}

// healthyNodes returns what returns the nodes on which no fault acted for a client during s, nor for that long
// before: none if one acted on the client itself.
func (x *index) healthyNodes(before time.Duration) func(client int, s history.Span) []int {
	type link struct{ node, client int } // client 0: all of them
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

// clientFaults returns when faults acted on clients and no node: all, and by client.
func (x *index) clientFaults() (all *history.Overlay, of overlays[int]) {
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
