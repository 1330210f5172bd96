package nodeset

import (
	"time"

	"github.com/quorumlock/redlock/node"
)

// Bounds of the backoff between probes, and between the deletes of a cleanup task.
const (
	MinBackoff = 5 * time.Millisecond
	maxBackoff = time.Second
)

// nextBackoff doubles d, within MinBackoff and limit.
func nextBackoff(d, limit time.Duration) time.Duration {
	return min(max(2*d, MinBackoff), limit)
}

// A probeSlot limits an unresponsive node to one request at a time, with backoff.
type probeSlot struct {
	request *node.Request // the outstanding probe, or nil
	due     time.Duration // the earliest time for the next probe
	backoff time.Duration
}

func (p *probeSlot) isFree(now time.Duration) bool { return p.request == nil && now >= p.due }

// release frees the slot if r is the probe, and reports whether it was.
func (p *probeSlot) release(r *node.Request) bool {
	if p.request != r {
		return false
	}
	p.request = nil
	return true
}

// failed backs off if r is the probe.
func (p *probeSlot) failed(r *node.Request, now time.Duration) {
	if p.release(r) {
		p.backoff = nextBackoff(p.backoff, maxBackoff)
		p.due = now + p.backoff
	}
}
