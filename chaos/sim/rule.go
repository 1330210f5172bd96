package sim

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
)

// A rule is a fault of messages that acts on a server's links. There is no proxy in the
// simulation, which does to messages what a proxy with this fault does.
type rule struct {
	proxy.Fault
	name    string              // of the plan's fault
	clients []int               // whose messages it acts on; none: all
	passed  map[*connection]int // requests that it could act on; of all connections under nil
	held    []func()            // what happens to the messages that it holds, once it has ended
}

// carried are the kinds of faults that the simulation can carry out: those of whole messages.
var supportedKinds = []proxy.Kind{
	proxy.Latency, proxy.Blackhole, proxy.Forget, proxy.Hold,
	proxy.DropRequest, proxy.DropReply, proxy.EOFAfterApply, proxy.Reset, proxy.LateDeliver, proxy.Duplicate, proxy.ErrorReply,
}

// disturb makes a fault of messages act on the server's links until end is called.
func (s *server) addRule(step *plan.Step, fault proxy.Fault) (end func()) {
	r := &rule{Fault: fault, name: step.Fault, clients: step.Clients, passed: map[*connection]int{}}
	s.sim.change(func() { s.rules = append(s.rules, r) })
	return func() {
		s.sim.change(func() {
			s.rules = slices.DeleteFunc(s.rules, func(other *rule) bool { return other == r })
			for _, deliver := range r.held {
				deliver()
			}
		})
	}
}

func (r *rule) concerns(client int) bool {
	return len(r.clients) == 0 || slices.Contains(r.clients, client)
}

// acts reports whether a fault of requests acts on the next one of the connection.
func (r *rule) acts(on *connection) bool {
	if !r.PerConn {
		on = nil
	}
	r.passed[on]++
	return r.passed[on] > r.After
}

// A delay is what faults add to a message's way.
type delay struct {
	sum time.Duration
	by  []string // the plan's faults
}

// addLocked draws how much longer the message takes because of the rule.
func (d *delay) addLocked(m *message, r *rule) {
	d.sum += m.diceFor(r.name).In(r.Min, r.Max) + m.jitter(r.name)
	d.by = append(d.by, r.name)
}

// recordEffectLocked records that the faults have had their effect, if the way took as long as they say.
func (d *delay) recordEffectLocked(s *server, took time.Duration) {
	if took < d.sum {
		return
	}
	for _, fault := range d.by {
		s.recordEffectLocked(fault)
	}
}

// An effect is what faults of the network do to a message on its way.
type effect struct {
	lost bool
	late delay
	hold *rule // it stays where it is until this ends; nil: it does not
}

// networkLocked returns what the faults of the network do to the message.
func (m *message) networkLocked(to proxy.Direction) (e effect) {
	s := m.link.server
	for _, r := range s.rules {
		if !r.concerns(m.link.client) || r.Direction != proxy.Both && r.Direction != to {
			continue
		}
		switch {
		case r.Kind == proxy.Latency:
			e.late.addLocked(m, r)
		case r.Kind == proxy.Blackhole, r.Kind == proxy.Forget && to == proxy.ToServer && m.idle >= r.Min:
			e.lost = true
			s.recordEffectLocked(r.name)
		case r.Kind == proxy.Hold:
			e.hold = r
			s.recordEffectLocked(r.name)
		}
	}
	return e
}

// requestFaultLocked returns the fault of requests that acts on the message; nil if none does. Of several
// it is the first.
func (m *message) requestFaultLocked() *rule {
	for _, r := range m.link.server.rules {
		if r.Kind.OfCommands() && r.concerns(m.link.client) && r.acts(m.conn) {
			return r
		}
	}
	return nil
}
