package proxy

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// A message is a request, a reply or a connection event to which faults may apply.
type message struct {
	conn    uint64   // the connection's number, from 1
	number  uint64   // the request's number on the connection, from 1
	request *request // nil for events and unsolicited server data
	event   bool     // the connection is opening or closing

	idle time.Duration // time since the connection's previous request

	done     func(reply []byte, fault Kind) // the observer's callback; may be nil
	answered chan struct{}                  // closed when the server replies; nil unless a copy waits for that
}

// report passes the result of a request to the proxy's observer, at most once.
func (m *message) report(reply []byte, fault Kind) {
	if m.done != nil {
		m.done(reply, fault)
		m.done = nil
	}
}

// A rule is an active fault and its state.
type rule struct {
	Fault
	seed    seeded.Dice
	removed chan struct{} // closed when the fault is removed

	mu      sync.Mutex
	tallies map[uint64]*tally // guarded by mu: by connection if PerConn, else under key 0
}

// A tally counts the messages that matched a rule (seen) and that the rule affected (hits).
type tally struct{ seen, hits int }

// acts reports whether the rule affects the message, and updates the tally. It also returns the
// dice for the rule's other random choices, such as the delay.
func (r *rule) acts(m *message, d Direction) (seeded.Dice, bool) {
	if !r.matches(m) {
		return 0, false
	}
	dice := r.seed.For(m.conn, m.number)
	if d == ToClient {
		dice = dice.For(1)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.tallyLocked(m.conn)
	t.seen++
	if t.seen <= r.After || r.Count > 0 && t.hits >= r.Count {
		return 0, false
	}
	if r.Probability > 0 && !dice.Chance(r.Probability) {
		return 0, false
	}
	t.hits++
	return dice.For(2), true
}

func (r *rule) matches(m *message) bool {
	if r.Kind == Forget && m.idle < r.Min {
		return false
	}
	if m.request == nil {
		return r.Commands == nil && r.Match == nil
	}
	switch {
	case len(r.Commands) > 0:
		if !m.request.isAny(r.Commands) {
			return false
		}
	case r.Kind.OfCommands() && !r.Handshake && m.request.isAny(handshake):
		return false
	}
	return r.Match == nil || r.Match(m.request.args())
}

func (r *rule) tallyLocked(conn uint64) *tally {
	if !r.PerConn {
		conn = 0
	}
	t := r.tallies[conn]
	if t == nil {
		t = &tally{}
		r.tallies[conn] = t
	}
	return t
}

// forget deletes the tally of a connection that has ended.
func (r *rule) forget(conn uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.tallies, conn)
}

// delay returns a random delay from Min to Max.
func (r *rule) delay(d seeded.Dice) time.Duration { return d.In(r.Min, r.Max) }

// An effect is the combined result of the network faults on one message.
type effect struct {
	lostTo *rule             // the fault that drops the message, or nil
	due    time.Time         // earliest delivery time; zero means immediately
	gates  []<-chan struct{} // delivery also waits until all of these are closed

	rate int // bytes per second; 0 means no limit
	size int // bytes per piece; 0 means unsliced
	// pause picks the delay between pieces, from min to max.
	pause    seeded.Dice
	min, max time.Duration
}

// network returns the effect of the network faults on the message, and updates their counts.
func (p *Proxy) network(m *message, d Direction) effect {
	var e effect
	for _, r := range *p.rules.Load() {
		if !r.Kind.ofNetwork() || r.Direction != Both && r.Direction != d ||
			m.event && r.Kind != Blackhole && r.Kind != Hold {
			continue
		}
		if dice, ok := r.acts(m, d); ok {
			p.count(r.Kind)
			r.affect(&e, dice)
		}
	}
	return e
}

func (r *rule) affect(e *effect, dice seeded.Dice) {
	switch r.Kind {
	case Latency:
		if e.due.IsZero() {
			e.due = time.Now()
		}
		e.due = e.due.Add(r.delay(dice))
	case Bandwidth:
		if e.rate == 0 || r.Rate < e.rate {
			e.rate = r.Rate
		}
	case Slice:
		e.size, e.pause, e.min, e.max = r.Size, dice, r.Min, r.Max
	case Blackhole, Forget:
		e.lostTo = r
	case Hold:
		e.gates = append(e.gates, r.removed)
	}
}

// commandFault returns the first command fault that affects the request, or nil.
func (p *Proxy) commandFault(m *message) (*rule, seeded.Dice) {
	for _, r := range *p.rules.Load() {
		if !r.Kind.OfCommands() {
			continue
		}
		if dice, ok := r.acts(m, ToServer); ok {
			return r, dice
		}
	}
	return nil, 0
}
