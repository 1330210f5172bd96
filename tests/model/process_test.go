package model

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/internal/testkit/untracked"
	"github.com/quorumlock/redlock/node"
)

// A modelProcess is one client with its clock and its connections.
//
// A process pauses right after it has sent a request. The sender and the process's timers
// then stand still while its clock runs on, and other goroutines stop at their next
// request. A pause inside Clock.Now would reach more places, but the library may hold a
// mutex there, which would keep simulated time from advancing.
type modelProcess struct {
	*redlock.Client
	name  string
	world *modelWorld
	wall  time.Duration // offset of the wall clock, which forces second fencing rounds

	closing atomic.Bool // set before Shutdown or Close is called

	mu         sync.Mutex
	rand       modelRand     // guarded by mu
	resumeAt   time.Duration // guarded by mu
	shutdownAt time.Duration // when Shutdown was called, or 0; guarded by mu
}

func newModelProcess(w *modelWorld, name string) *modelProcess {
	s := w.scenario
	p := &modelProcess{name: name, world: w, rand: newModelRand(s.seed, name)}
	p.wall = p.rand.between(time.Hour, 2*time.Hour)
	var guard time.Duration
	if s.guards {
		guard = modelGuard
	}
	if s.guards || s.empty { // restarts erase the counters, so fencing relies on the clocks
		p.wall = 0
	}
	links := make([]node.Node, s.nodes)
	for i, n := range w.nodes {
		var conn node.UptimeReporter
		if s.untracked {
			conn = untracked.Conn(n)
		} else {
			conn = n.Conn().(node.UptimeReporter)
		}
		links[i] = &modelLink{UptimeReporter: conn, process: p, index: i, latency: p.rand.between(modelLatency/20, modelLatency)}
	}

	opts := &redlock.Options{
		Owner: name, Clock: p, Drift: &s.drift, Fencing: s.fencing, Trace: w.model.trace(),
		StopMargin: modelStopMargin, RestartGuard: guard, LossGuard: guard,
	}
	if s.nodes > 1 { // one node keeps the defaults, with which a call can end before its first timeout
		opts.NodeTimeout = modelNodeTimeout
		opts.RetryFor = modelRetryFor
		opts.ConnectTimeout = 10 * modelNodeTimeout
		opts.RetryMax = modelRetryMax
	}
	client, err := redlock.NewFrom(links, opts)
	if err != nil {
		panic(err) // the options are constant
	}
	p.Client = client
	w.model.addProcess(p)
	return p
}

// Now implements [clock.Clock].
func (p *modelProcess) Now() time.Duration { return p.world.log.now() }

// Wall implements [clock.Wall].
func (p *modelProcess) Wall() time.Time { return time.Now().Add(p.wall) }

// AfterFunc implements [clock.Clock].
func (p *modelProcess) AfterFunc(d time.Duration, f func()) clock.Timer {
	return modelAfterFunc(d, func() {
		p.awaitResume()
		f()
	})
}

func (p *modelProcess) awaitResume() {
	p.mu.Lock()
	left := p.resumeAt - p.Now()
	p.mu.Unlock()
	if left > 0 {
		time.Sleep(left)
	}
}

func (p *modelProcess) hasPausedSince(t time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.resumeAt > max(t, 0)
}

// beginShutdown records that Shutdown is about to be called.
func (p *modelProcess) beginShutdown() {
	p.closing.Store(true)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shutdownAt = p.Now()
}

// shutdownTime returns when Shutdown was called, and false if it was not.
func (p *modelProcess) shutdownTime() (time.Duration, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.shutdownAt, p.shutdownAt > 0
}

// maybePause starts a pause at random, most often in the middle of a local handoff.
func (p *modelProcess) maybePause(c *node.Command) {
	w := p.world
	feature, chance := "pause", 0.004
	if modelIsHandoff(c) {
		feature, chance = "pause in handoff", 0.06
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := p.Now(); w.scenario.pauses && now < modelLength && now >= p.resumeAt && p.rand.chance(chance) {
		d := p.rand.between(0, modelPick(p.rand, 20*time.Millisecond, 100*time.Millisecond, 600*time.Millisecond))
		p.resumeAt = now + d
		w.log.count(feature)
		w.log.printf("%s: %s for %v after sending %v", p.name, feature, d, c.Op)
	}
}

func modelIsHandoff(c *node.Command) bool { return c.Op == node.OpSwap && c.Old != c.Value }

// A modelLink is a connection that delivers requests in order, after a latency. Replies are delayed
// separately, by redlocktest.Node.Slow.
type modelLink struct {
	node.UptimeReporter
	process *modelProcess
	index   int // of the node
	latency time.Duration

	mu   sync.Mutex
	last chan struct{} // closed when the latest request has been delivered; guarded by mu
}

// Send implements [node.Node].
func (l *modelLink) Send(r *node.Request) {
	command, m := *r.Command, l.process.world.model
	m.sent(l.process, &command)
	if command.Op == node.OpHeal {
		m.noteRepair(command.Value, l.index)
	}

	l.deliver(func() {
		m.noteContact(l.process, l.index)
		m.sample()
		l.UptimeReporter.Send(r)
		m.sample()
		m.checkDeadlines()
	})
	l.process.maybePause(&command)
	l.process.awaitResume()
}

// Track implements [tracking.Tracker]. It never pauses, because the library holds a mutex.
func (l *modelLink) Track(key, value string, w tracking.Watch) {
	if tracker, ok := tracking.TrackerOf(l.UptimeReporter); ok {
		l.deliver(func() { tracker.Track(key, value, w) })
	}
}

// deliver calls arrive after the link's latency, and after all earlier deliveries.
func (l *modelLink) deliver(arrive func()) {
	delivered := make(chan struct{})
	l.mu.Lock()
	previous := l.last
	l.last = delivered
	l.mu.Unlock()
	time.AfterFunc(l.latency, func() {
		defer close(delivered)
		if previous != nil {
			<-previous
		}
		arrive()
	})
}

// A modelTimer always waits for at least a nanosecond, because a timer that is already due can
// crash the race detector inside a synctest bubble.
type modelTimer struct{ *time.Timer }

func modelAfterFunc(d time.Duration, f func()) modelTimer {
	return modelTimer{time.AfterFunc(max(d, 1), f)}
}

func (t modelTimer) Reset(d time.Duration) bool { return t.Timer.Reset(max(d, 1)) }

// A modelNodeClock runs at a constant rate.
type modelNodeClock struct {
	log  *modelLog
	rate float64
}

func (c modelNodeClock) Now() time.Duration { return time.Duration(float64(c.log.now()) * c.rate) }

func (c modelNodeClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	return modelAfterFunc(time.Duration(float64(d)/c.rate), f)
}
