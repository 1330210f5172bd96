package workload

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// holder waits for a client that is in the first half of a hold, so that it still has the lock
// when its fault starts. It returns the step's nodes and that client, or no targets if there is
// no holder within the recovery limit.
func (r *run) holder(ctx context.Context, s *plan.Step) (nodes, clients []int) {
	var number int
	if !r.until(ctx, r.Recovery, func() bool { number = r.holderWithin(0.5); return number != 0 }) {
		return nil, nil
	}
	return s.Nodes, []int{number}
}

// awaitHold delays the first injection of a server's fault if it would fall between two holds, or at
// the end of one. The delay is at most one hold, and repetitions keep their spacing.
func (r *run) awaitHold(ctx context.Context, s *plan.Step) {
	fault, _ := plan.Find(s.Fault)
	isRepetition := slices.ContainsFunc(r.Plan.Steps, func(other plan.Step) bool {
		return other.At < s.At && other.Fault == s.Fault && other.Size() == s.Size()
	})
	if isRepetition || fault.On != plan.Servers && fault.On != plan.ServerClocks {
		return
	}
	r.until(ctx, r.Plan.Traffic.Hold.Max, func() bool { return r.holderWithin(0.9) != 0 })
}

// holderWithin returns the number of a client that has used less than the given share of its hold, or 0.
func (r *run) holderWithin(share float64) (number int) {
	for i := range r.clients {
		if hold := r.clients[i].Load().planned.Load(); hold != nil && isWithin(*hold, share, r.Log.Now()) {
			number = i + 1
		}
	}
	return number
}

func isWithin(hold history.Span, share float64, now time.Duration) bool {
	return float64(now-hold.From) < share*float64(hold.Length())
}
