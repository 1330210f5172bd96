package check

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// claims are the times during which clients held one lock, or might have.
type claims struct {
	of           map[int]history.Spans // by client: held, asked for, or had a key
	keys         map[int]history.Spans // by client: had a key, as far as nodes were watched
	held         map[int]history.Spans // by client: beliefs, and the keys that they leave behind
	own          map[int]history.Spans // by client: beliefs until Release returned, or the expiry of their keys
	asked        overlays[int]         // by client: calls
	staleKeysEnd map[int]time.Duration // by call: see index.legacy
	all          []history.Span        // of all clients
}

// unknownOwner stands for the owners of keys that the history does not name.
const unknownOwner = -1

func (m *claims) had(client int, s history.Span) bool {
	return m.of[client].Meet(s) || m.keys[unknownOwner].Meet(s)
}

// mayBeOwnHolder reports whether call i may have found its own client to be the holder.
func (m *claims) mayBeOwnHolder(x *index, i int, nodeFaults history.Spans) bool {
	c := &x.Calls[i]
	s := c.Span
	if m.asked[c.Client].Count(s) > 1 { // one is the call itself
		return true
	}
	// A request of a crashed process may be in flight for one TTL, and its key lives for another.
	crashed := x.disrupted.crash[c.Client].Meet(history.Span{From: s.From - 2*x.lease() - x.Timeout, To: s.From})
	if x.Prompt && x.Reliable && x.Exact && !crashed {
		return m.own[c.Client].Meet(s) // it knows of everything else that it has left
	}
	if m.held[c.Client].Meet(s) {
		return true
	}
	if x.Calls[i].Incarnation > 0 && m.staleKeysEnd[i] >= s.From {
		return true
	}
	lookBack := x.lease() + x.Timeout
	if x.Watched && !x.Prompt { // a SET may arrive after its client has stopped looking for the key
		lookBack += x.LateBy
	}
	if !x.Reliable || nodeFaults.Meet(history.Span{From: s.From - lookBack, To: s.To}) {
		if !x.Watched {
			return true // the history does not show it
		}
		return m.keys[c.Client].Meet(s) || m.keys[unknownOwner].Meet(s)
	}
	return false
}

// byClient has spans, which may overlap.
type byClient map[int][]history.Span

func (b byClient) add(client int, s ...history.Span) { b[client] = append(b[client], s...) }

// union may use the memory of b.
func (b byClient) union() map[int]history.Spans {
	all := map[int]history.Spans{}
	for client, s := range b {
		all[client] = history.Union(s, 0)
	}
	return all
}

// claims finds the claims to the lock n. kept has the keys that nodes kept.
func (x *index) claims(n *history.Lock, nodeFaults history.Spans, kept byClient) *claims {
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
	for _, i := range n.Beliefs {
		b := &x.Beliefs[i]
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

// staleKeysEnd returns, by call, until when failed calls of earlier incarnations of its client may
// have left keys; -1: there were none.
func (x *index) staleKeysEnd(n *history.Lock, nodeFaults history.Spans) map[int]time.Duration {
	type past struct {
		incarnation     int
		earlier, latest time.Duration // of earlier incarnations, and of this one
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

// keysEnd returns until when keys may be left of what a client did during s.
func (x *index) keysEnd(s history.Span, nodeFaults history.Spans) time.Duration {
	if t, ok := nodeFaults.Last(s); ok {
		s.To = max(s.To, t.To)
	}
	return s.To + x.lease() + x.Timeout
}

// kept returns when nodes kept keys, by name and client; nil if nodes were not watched.
// A key may last longer than was announced: the node's clock may slow down.
func (x *index) kept() map[string]byClient {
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
