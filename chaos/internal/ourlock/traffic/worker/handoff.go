package worker

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
)

// A handoffPause blocks one goroutine of a client in the middle of a local handoff: the
// requests that give the key to the next caller have left for a quorum of nodes, but that
// caller has not been woken yet. See plan.Traffic.PauseInHandoff.
type handoffPause struct {
	gate   Gate
	quorum int
	now    func() time.Duration

	mu    sync.Mutex
	value string        // key value of the latest handoff; guarded by mu
	began time.Duration // when its first request was sent; guarded by mu
	sent  int           // how many of its requests were sent; guarded by mu
}

// wrap returns nodes that report their requests to p.
func (p *handoffPause) wrap(nodes []node.Node) []node.Node {
	wrapped := make([]node.Node, len(nodes))
	for i, n := range nodes {
		wrapped[i] = pausingNode{n, p}
		if reporter, ok := n.(node.UptimeReporter); ok {
			wrapped[i] = pausingReporter{pausingNode{n, p}, reporter}
		}
	}
	return wrapped
}

// completesQuorum counts a request of a handoff, and reports whether the request completes a quorum
// and the sender should pause. It returns false for a request sent later than the handoff's first
// request. Such a request comes from the goroutine that delivers the replies of all simulated
// clients, which must not block.
func (p *handoffPause) completesQuorum(value string) bool {
	now := p.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if value != p.value {
		p.value, p.began, p.sent = value, now, 0
	}
	p.sent++
	return p.sent == p.quorum && now == p.began
}

type pausingNode struct {
	node.Node
	pause *handoffPause
}

// Send implements [node.Node].
func (n pausingNode) Send(r *node.Request) {
	isHandoff, value := r.Op == node.OpSwap && r.Old != r.Value, r.Value
	n.Node.Send(r)
	if isHandoff && n.pause.completesQuorum(value) {
		n.pause.gate.pass()
	}
}

// Track implements [tracking.Tracker].
func (n pausingNode) Track(key, value string, w tracking.Watch) {
	if tracker, ok := n.Node.(tracking.Tracker); ok {
		tracker.Track(key, value, w)
	}
}

// A pausingReporter is a pausingNode around a node that can report its uptime.
type pausingReporter struct {
	pausingNode
	reporter node.UptimeReporter
}

// ReportUptime implements [node.UptimeReporter].
func (n pausingReporter) ReportUptime() { n.reporter.ReportUptime() }
