package sim

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// A rule is an active message fault on a server's links. The simulation has no proxy, so it applies
// the equivalent of the proxy.Fault itself.
type rule struct {
	proxy.Fault
	name    string              // the fault's name in the plan
	clients []int               // the affected clients; empty means all
	passed  map[*connection]int // matching requests so far, by connection; under nil unless PerConn
	held    []func()            // functions that deliver the held messages when the fault ends
}

// supportedKinds lists the proxy faults that can be simulated. They act on whole messages, because
// the simulation has no byte stream.
var supportedKinds = []proxy.Kind{
	proxy.Latency, proxy.Blackhole, proxy.Forget, proxy.Hold,
	proxy.DropRequest, proxy.DropReply, proxy.EOFAfterApply, proxy.Reset, proxy.LateDeliver, proxy.Duplicate, proxy.ErrorReply,
}

// addRule applies a message fault to the server's links until end is called.
func (s *server) addRule(step *plan.Step, fault proxy.Fault) (end func()) {
	r := &rule{Fault: fault, name: step.Fault, clients: step.Clients, passed: map[*connection]int{}}
	s.sim.change(func() { s.rules = append(s.rules, r) })
	return func() {
		s.sim.change(func() {
			s.rules = slices.DeleteFunc(s.rules, func(other *rule) bool { return other == r })
			s.wakeDialsLocked()
			for _, deliver := range r.held {
				deliver()
			}
		})
	}
}

func (r *rule) concerns(client int) bool {
	return len(r.clients) == 0 || slices.Contains(r.clients, client)
}

// acts counts a request on the connection and reports whether the fault applies to it. The fault
// skips the first r.After requests.
func (r *rule) acts(on *connection) bool {
	if !r.PerConn {
		on = nil
	}
	r.passed[on]++
	return r.passed[on] > r.After
}

// A delay is the extra transit time that faults add to a message.
type delay struct {
	sum time.Duration
	by  []string // names of the faults that contributed
}

// addLocked adds the rule's random delay for the message.
func (d *delay) addLocked(m *message, r *rule) {
	d.sum += m.diceFor(r.name).In(r.Min, r.Max) + m.jitter(r.name)
	d.by = append(d.by, r.name)
}

// recordEffectLocked records that the faults took effect, if the measured transit time is at least
// the injected delay.
func (d *delay) recordEffectLocked(s *server, took time.Duration) {
	if took < d.sum {
		return
	}
	for _, fault := range d.by {
		s.recordEffectLocked(fault)
	}
}

// An effect is the combined result of the network faults for one message.
type effect struct {
	lostTo *rule // the rule that drops the message, or nil
	late   delay
	hold   *rule // the rule that holds the message back until the rule ends, or nil
}

// networkLocked returns the effect of the active network faults on the message, in the given
// direction.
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
			e.lostTo = r
			s.recordEffectLocked(r.name)
		case r.Kind == proxy.Hold:
			e.hold = r
			s.recordEffectLocked(r.name)
		}
	}
	return e
}

// requestFaultLocked returns the first active request fault that applies to the message, or nil.
func (m *message) requestFaultLocked() *rule {
	for _, r := range m.link.server.rules {
		if r.Kind.OfCommands() && r.concerns(m.link.client) && r.acts(m.conn) {
			return r
		}
	}
	return nil
}
