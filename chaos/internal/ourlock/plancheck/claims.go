package plancheck

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// claims records when each client held one lock, or might have appeared to hold it. The maps are
// indexed by client, except for staleKeysEnd, which is indexed by call.
type claims struct {
	of           map[int]history.Spans // held the lock, requested it, or had a key
	keys         map[int]history.Spans // had a key, according to the recorded key events
	held         map[int]history.Spans // hold intervals, each until its keys must have expired
	own          map[int]history.Spans // like held, but ending when Release returned, if it did
	asked        overlays[int]         // acquire calls
	staleKeysEnd map[int]time.Duration // see Checker.staleKeysEnd
	all          []history.Span        // the claims of all clients together
}

// unknownOwner is the client number for keys whose owner the history does not record.
const unknownOwner = -1

func (m *claims) had(client int, s history.Span) bool {
	return m.of[client].Meet(s) || m.keys[unknownOwner].Meet(s)
}

// otherHad reports whether any client but the given one had a claim during s.
func (m *claims) otherHad(client int, s history.Span) bool {
	for other, spans := range m.of {
		if other != client && spans.Meet(s) {
			return true
		}
	}
	return m.keys[unknownOwner].Meet(s)
}

// mayBeOwnHolder reports whether call i could correctly name its own client as the lock's holder.
func (m *claims) mayBeOwnHolder(x *Checker, i int, nodeFaults history.Spans) bool {
	c := &x.Calls[i]
	s := c.Span
	if m.asked[c.Client].Count(s) > 1 { // the count includes call i itself
		return true
	}
	// A request of a crashed process may be in flight for one TTL, and its key lives for another.
	recent := history.Span{From: s.From - 2*x.lease() - x.Timeout, To: s.From}
	if x.wasInterrupted(c) {
		// The process's queue entry also outlasts a fault of the queue node, which then grants it the
		// key. A waiter that runs out of time names the value on that node.
		for _, fault := range nodeFaults {
			if fault.Meets(recent) {
				recent.From = min(recent.From, fault.From)
			}
		}
	}

	crashed := x.disrupted.crash[c.Client].Meet(recent)
	if x.Prompt && x.Reliable && x.Exact && !crashed {
		return m.own[c.Client].Meet(s) // the client can recognize all of its other leftover keys
	}
	if m.held[c.Client].Meet(s) {
		return true
	}
	if x.Calls[i].Incarnation > 0 && m.staleKeysEnd[i] >= s.From {
		return true
	}
	lookBack := x.lease() + x.Timeout
	if x.Watched && !x.Prompt { // a SET may arrive after the client's cleanup has ended
		lookBack += x.LateBy
	}
	if !x.Reliable || nodeFaults.Meet(history.Span{From: s.From - lookBack, To: s.To}) {
		if !x.Watched {
			return true // the history has no key events that could rule it out
		}
		return m.keys[c.Client].Meet(s) || m.keys[unknownOwner].Meet(s)
	}
	return false
}

// byClient maps each client to a list of spans, which may overlap.
type byClient map[int][]history.Span

func (b byClient) add(client int, s ...history.Span) { b[client] = append(b[client], s...) }

// union merges each client's overlapping spans. The result may share memory with b.
func (b byClient) union() map[int]history.Spans {
	all := map[int]history.Spans{}
	for client, s := range b {
		all[client] = history.Union(s, 0)
	}
	return all
}

// claims computes the claims to the lock n. The parameter kept holds the lifetimes of the lock's
// keys.
func (x *Checker) claims(n *history.Lock, nodeFaults history.Spans, kept byClient) *claims {
	m := &claims{asked: overlays[int]{}}
	of, keys, held, own := byClient{}, byClient{}, byClient{}, byClient{}
	m.staleKeysEnd = x.staleKeysEnd(n, nodeFaults)
	for _, i := range n.Calls {
		c := &x.Calls[i]
		m.asked.add(c.Client, c.Span)
		s := c.Span
		if !x.Watched {
			s.To = x.keysEnd(s, nodeFaults)
		}
		of.add(c.Client, s)
	}
	for _, i := range n.HoldIntervals {
		b := &x.HoldIntervals[i]
		s := history.Span{From: b.Asked, To: max(b.To, b.Released)}
		left := history.Span{From: b.From, To: x.keysEnd(s, nodeFaults)}
		held.add(b.Client, left)
		if b.Released > 0 {
			left.To = s.To
		}
		own.add(b.Client, left)
		if !x.Watched {
			s.To = x.keysEnd(s, nodeFaults)
		}
		of.add(b.Client, s)
	}
	for client, s := range kept {
		keys.add(client, s...)
		if client == unknownOwner {
			m.all = append(m.all, s...)
		} else {
			of.add(client, s...)
		}
	}
	for _, s := range of {
		m.all = append(m.all, s...)
	}
	m.asked.sort()
	m.of, m.keys, m.held, m.own = of.union(), keys.union(), held.union(), own.union()
	return m
}

// staleKeysEnd returns, for each call, the time until which nodes may still have keys from calls
// that the same client made before it crashed and restarted. The time is -1 if there are no such
// calls.
func (x *Checker) staleKeysEnd(n *history.Lock, nodeFaults history.Spans) map[int]time.Duration {
	type past struct {
		incarnation     int
		earlier, latest time.Duration // last key expiry of earlier incarnations, and of this one
	}
	pasts, staleKeysEnd := map[int]*past{}, map[int]time.Duration{}
	for _, i := range n.Calls {
		c := &x.Calls[i]
		p := pasts[c.Client]
		if p == nil {
			p = &past{earlier: -1, latest: -1}
			pasts[c.Client] = p
		}
		if p.incarnation != c.Incarnation {
			p.incarnation, p.earlier = c.Incarnation, max(p.earlier, p.latest)
		}
		p.latest = max(p.latest, x.keysEnd(c.Span, nodeFaults))
		staleKeysEnd[i] = p.earlier
	}
	return staleKeysEnd
}

// keysEnd returns the time until which nodes may keep the keys that a client sent during s.
func (x *Checker) keysEnd(s history.Span, nodeFaults history.Spans) time.Duration {
	if t, ok := nodeFaults.Last(s); ok {
		s.To = max(s.To, t.To)
	}
	return s.To + x.lease() + x.Timeout
}

// kept returns the lifetimes of all keys, by lock name and client, or nil if the history has no key
// events. A lifetime includes the drift allowance, because the node's clock may slow down.
func (x *Checker) kept() map[string]byClient {
	if !x.Watched {
		return nil
	}
	all := map[string]byClient{}
	for _, k := range x.Keys() {
		owner := k.Client
		if owner == 0 {
			owner = unknownOwner
		}
		if all[k.Name] == nil {
			all[k.Name] = byClient{}
		}
		to := min(k.Set+x.withDrift(k.Until-k.Set), k.Over)
		all[k.Name].add(owner, history.Span{From: k.From, To: max(to, k.From)})
	}
	return all
}
