package traffic

import (
	"context"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// A recoveryTracker detects when a run can stop: every lock name has been granted since the faults
// ended, and the run has reached the plan's minimum activity.
type recoveryTracker struct {
	floors history.Floors
	enough chan struct{} // closed when the run can stop

	mu         sync.Mutex
	missing    map[string]bool    // names not granted since the faults ended, or nil during the faults; guarded by mu
	grants     int                // grants in the whole run; guarded by mu
	contention history.Contention // guarded by mu
	work       history.Work       // guarded by mu
	mix        history.Mix        // guarded by mu
	isOver     bool               // the channel enough is closed; guarded by mu
}

func newRecoveryTracker(f history.Floors) *recoveryTracker {
	return &recoveryTracker{floors: f, enough: make(chan struct{})}
}

func (t *recoveryTracker) begin(names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.missing = map[string]bool{}
	for _, name := range names {
		t.missing[name] = true
	}
}

// Follow implements [worker.Progress].
func (t *recoveryTracker) Follow(e *history.Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.contention.Follow(e)
	t.work.Follow(e)
	t.mix.Follow(e)
}

// Granted implements [worker.Progress].
func (t *recoveryTracker) Granted(name string, attempts int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.grants++
	if t.missing == nil || t.isOver {
		return
	}
	delete(t.missing, name)
	if len(t.missing) == 0 && t.grants >= t.floors.Grants && attempts >= t.floors.Attempts && t.contention.Calls >= t.floors.Contended &&
		t.work.Extensions >= t.floors.Extensions && t.work.Renewals >= t.floors.Renewals && t.mix.Reaches(t.floors.Mix) {
		close(t.enough)
		t.isOver = true
	}
}

// wait blocks until the run can stop or limit has passed. Reaching the limit is not an error,
// because the checks report the missing activity.
func (t *recoveryTracker) wait(ctx context.Context, limit time.Duration) error {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-t.enough:
		return nil
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
