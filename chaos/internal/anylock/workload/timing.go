package workload

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// holder waits for a client that is in the first half of a hold, so that it still has the lock
// when its fault starts. It returns the step's nodes and that client, or no targets if there is
// no holder within the recovery limit.
func (r *run) holder(ctx context.Context, s *plan.Step) (nodes, clients []int) {
	r.until(ctx, r.Recovery, func() bool {
		if number := r.holderWith(0.5, 0); number != 0 {
			nodes, clients = s.Nodes, []int{number}
		}
		return clients != nil
	})
	return nodes, clients
}

// awaitHold delays the first injection of a server's fault if it would fall between two holds, or too
// late in one. The delay is at most one hold, and repetitions keep their spacing.
func (r *run) awaitHold(ctx context.Context, s *plan.Step) {
	fault, _ := plan.Find(s.Fault)
	isOfServers := fault.On == plan.Servers || fault.On == plan.ServerClocks
	isRepetition := slices.ContainsFunc(r.Plan.Steps, func(other plan.Step) bool {
		return other.At < s.At && other.Fault == s.Fault && other.Size() == s.Size()
	})
	if !isOfServers || isRepetition {
		return
	}

	longestHold := r.Plan.Traffic.Hold.Max
	share, downtime := 0.1, time.Duration(0)
	switch {
	case fault.Instant: // a second client needs the rest of the hold to get in
		share = 0.5
	case s.Fault == plan.RestartForget && s.For < longestHold: // the hold should last until the node is back
		share, downtime = 0.25, s.For
	}
	r.until(ctx, longestHold, func() bool { return r.holderWith(share, downtime) != 0 })
}

// holderWith returns the number of a client whose hold will last for more than the given share of its
// length plus extra, or 0.
func (r *run) holderWith(share float64, extra time.Duration) (number int) {
	for i := range r.clients {
		hold := r.clients[i].Load().planned.Load()
		if hold != nil && float64(hold.To-r.Log.Now()-extra) > share*float64(hold.Length()) {
			number = i + 1
		}
	}
	return number
}
