package sim

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// Begin implements [cluster.Cluster].
func (c *Cluster) Begin(s *plan.Step, target int) (end func(), err error) {
	fault, _ := plan.Find(s.Fault)
	switch fault.On {
	case plan.ClientClocks:
		return c.clocks.Begin(s, target), nil
	case plan.Clients:
		return nil, fmt.Errorf("%s: %w: client faults are injected by package traffic", s.Fault, cluster.ErrCannot)
	}
	if err := Can(s.Fault); err != nil {
		return nil, err
	}
	server := c.servers[target-1]
	c.change(func() { server.unconfirmed[s.Fault] = true })
	if fault.On == plan.Messages {
		return server.addRule(s, fault.Proxy(s)), nil
	}
	return server.begin(s)
}

// begin injects a server or server-clock fault.
func (s *server) begin(step *plan.Step) (end func(), err error) {
	fault, nothing := step.Fault, func() {}
	switch fault {
	case plan.Kill, plan.RestartForget, plan.RestartLate:
		s.kill(fault)
		return func() {
			if fault != plan.Kill {
				s.flush(fault)
			}
			s.sim.change(s.startLocked)
		}, nil
	case plan.RestartStale:
		s.kill(fault)
		taken := s.sim.Log.Now() - step.By
		return func() {
			s.flush(fault)
			s.sim.change(func() { s.restoreLocked(taken); s.startLocked() })
		}, nil
	case plan.Flush:
		s.flush(fault)
		return nothing, nil
	case plan.Evict, plan.LoseFences:
		s.lose(fault)
		return nothing, nil
	case plan.Pause:
		s.sim.change(func() { s.paused = true })
		return s.resume, nil
	case plan.DiskFull:
		s.sim.change(func() { s.full = true })
		return func() { s.sim.change(func() { s.full = false }) }, nil
	case plan.ClockJump:
		s.setClock(fault, func() { s.clock.Step(step.By) })
		return nothing, nil
	case plan.ClockRate:
		return s.setRate(step.Rate), nil
	case plan.ClockStrobe:
		return s.strobe(step.By), nil
	}
	return nil, fmt.Errorf("%s: %w", fault, cluster.ErrCannot)
}

// kill takes the server down. Commands that it has not executed yet are lost.
func (s *server) kill(fault string) {
	c := s.sim
	c.mu.Lock()
	s.down, s.paused, s.held = fault, false, nil
	s.wakeDialsLocked()
	links := slices.Clone(c.links)
	if slices.ContainsFunc(links, func(l *link) bool { return l.server == s && len(l.inFlight) > 0 }) {
		s.recordEffectLocked(fault)
	}
	c.mu.Unlock()
	for _, l := range links {
		if l.server == s {
			l.breakWith(errReset)
		}
	}
}

// flush removes all of the server's keys.
func (s *server) flush(fault string) {
	had := s.store.Len()
	s.store.Forget()
	s.sim.change(s.snapshotLocked)
	if s.store.Len() < had {
		s.sim.change(func() { s.recordEffectLocked(fault) })
	}
	s.recordExpiries(fault)
}

// lose deletes the keys that the fault targets; see [plan.Plan.LostKeys].
func (s *server) lose(fault string) {
	for _, key := range s.sim.Plan.LostKeys(fault) {
		if s.store.Delete(key) {
			s.sim.change(func() { s.recordEffectLocked(fault) })
		}
	}
	s.sim.change(s.snapshotLocked)
	s.recordExpiries(fault)
}

// resume unpauses the server and executes the commands that arrived during the pause.
func (s *server) resume() {
	s.sim.mu.Lock()
	defer s.sim.mu.Unlock()
	held := s.held
	s.paused, s.held = false, nil
	s.wakeDialsLocked()
	for _, execute := range held {
		execute()
	}
}

// ignoresHandshakeLocked reports whether the client's new connections get no answer. Faults of single
// requests spare the handshake, as they do in the proxy.
func (s *server) ignoresHandshakeLocked(client int) bool {
	stopsTraffic := func(r *rule) bool { return r.concerns(client) && (r.Kind == proxy.Blackhole || r.Kind == proxy.Hold) }
	return s.down == "" && (s.paused || slices.ContainsFunc(s.rules, stopsTraffic))
}

// wakeDialsLocked makes the callers of [link.awaitHandshake] check the server's faults again.
func (s *server) wakeDialsLocked() {
	close(s.faultEnded)
	s.faultEnded = make(chan struct{})
}

// setClock calls set to change the server's clock. It records the clock's offset before and after,
// and the new expiry of every key. If fault is not "" and the offset changed, it also records that
// the fault took effect.
func (s *server) setClock(fault string, set func()) {
	before := s.measure()
	set()
	moved := s.measure() != before
	s.recordExpiries(fault)
	if moved && fault != "" {
		s.sim.change(func() { s.recordEffectLocked(fault) })
	}
}

// setRate makes the clock run at another rate until end is called.
func (s *server) setRate(rate float64) (end func()) {
	own, began, before := s.rate, s.sim.Log.Now(), s.clock.Offset()
	set := func(rate float64) { s.setClock("", func() { s.clock.SetRate(rate); s.rate = rate }) }
	set(rate)
	return func() {
		if cluster.HasStrayed(s.clock.Offset()-before, s.sim.Log.Now()-began, own, rate) {
			s.sim.change(func() { s.recordEffectLocked(plan.ClockRate) })
		}
		set(own)
	}
}

// measure records and returns the offset of the server's clock from true time.
func (s *server) measure() (offset time.Duration) {
	offset = s.clock.Offset()
	s.sim.Log.Add(history.Event{Kind: history.Offset, Node: s.number, Offset: offset})
	return offset
}

// strobe makes the clock jump ahead and back until end is called.
func (s *server) strobe(by time.Duration) (end func()) {
	const period = 7*time.Millisecond + 77*time.Nanosecond
	ahead := false
	var timer *time.Timer
	var mu sync.Mutex
	jump := func() {
		mu.Lock()
		defer mu.Unlock()
		step := by
		if ahead {
			step = -by
		}
		ahead = !ahead
		s.setClock(plan.ClockStrobe, func() { s.clock.Step(step) })
		timer.Reset(period)
	}
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(period, jump)
	return func() {
		mu.Lock()
		defer mu.Unlock()
		timer.Stop()
		if ahead {
			ahead = false
			s.setClock("", func() { s.clock.Step(-by) })
		}
	}
}
