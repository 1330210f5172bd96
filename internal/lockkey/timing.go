package lockkey

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/nodeset"
)

// timing is a round's timer, and the set of requests that are exempt from it.
//
// A timer cannot tell a slow node from a busy process. The Redis transport can, so it times
// its own requests (see node.Request.TimeByNode). A round expires only after those are
// answered; for them, the timer enforces only the limit on local delay.
type timing struct {
	byNode  atomic.Uint64 // a nodeset.Mask of the unanswered requests that their nodes time
	expired atomic.Bool   // the node timeout has passed

	mu        sync.Mutex
	timer     clock.Timer // nil until all requests are submitted; guarded by mu
	postponed []func()    // run when byNode becomes empty; guarded by mu
	overtime  bool        // timer is set to the limit on local delay; guarded by mu
}

func (t *timing) isByNode(i int) bool { return nodeset.Mask(t.byNode.Load()).Has(i) }

func (t *timing) setByNode(i int) { t.byNode.Or(uint64(nodeset.Bit(i))) }

// clearByNode records that node i has answered, or is subject to the timer.
func (t *timing) clearByNode(i int) {
	t.byNode.And(^uint64(nodeset.Bit(i)))
	if t.byNode.Load() != 0 {
		return
	}
	t.mu.Lock()
	postponed := t.postponed
	t.postponed, t.overtime = nil, false
	t.mu.Unlock()
	for _, f := range postponed {
		f()
	}
}

// afterNodes calls f as soon as no node is timing a request.
func (t *timing) afterNodes(f func()) {
	t.mu.Lock()
	postpone := t.byNode.Load() != 0
	if postpone {
		t.postponed = append(t.postponed, f)
	}
	t.mu.Unlock()
	if !postpone {
		f()
	}
}

// beginOvertime restarts the timer if nodes are still timing requests. It returns false if
// the timer was already in overtime.
func (t *timing) beginOvertime(allowance time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.overtime {
		return false
	}
	if t.byNode.Load() != 0 {
		t.overtime = true
		t.timer.Reset(allowance)
	}
	return true
}

func (t *timing) reset(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer.Reset(d)
}

func (t *timing) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.timer != nil {
		t.timer.Stop()
	}
}
