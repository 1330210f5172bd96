package traffic

import (
	"context"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// healed finds out when a run has gone on for long enough after the healing: every name was
// granted since then, and the run had enough traffic to prove something.
type healed struct {
	floors history.Floors
	enough chan struct{} // closed when it is

	mu         sync.Mutex
	missing    map[string]bool    // names not granted since; nil: not healed yet; guarded by mu
	grants     int                // in the whole run; guarded by mu
	contention history.Contention // guarded by mu
	work       history.Work       // guarded by mu
	mix        history.Mix        // guarded by mu
	isOver     bool               // enough is closed; guarded by mu
}

func newHealed(f history.Floors) *healed {
	return &healed{floors: f, enough: make(chan struct{})}
}

func (h *healed) begin(names []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.missing = map[string]bool{}
	for _, name := range names {
		h.missing[name] = true
	}
}

// Follow implements [work.Progress].
func (h *healed) Follow(e *history.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.contention.Follow(e)
	h.work.Follow(e)
	h.mix.Follow(e)
}

// Granted implements [work.Progress].
func (h *healed) Granted(name string, attempts int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.grants++
	if h.missing == nil || h.isOver {
		return
	}
	delete(h.missing, name)
	if len(h.missing) == 0 && h.grants >= h.floors.Grants && attempts >= h.floors.Attempts && h.contention.Calls >= h.floors.Contended &&
		h.work.Extensions >= h.floors.Extensions && h.work.Renewals >= h.floors.Renewals && h.mix.Reaches(h.floors.Mix) {
		close(h.enough)
		h.isOver = true
	}
}

// wait returns when it is enough, or at the limit: then the checks see what is missing.
func (h *healed) wait(ctx context.Context, limit time.Duration) error {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-h.enough:
		return nil
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
