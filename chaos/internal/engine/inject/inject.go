// Package inject starts and ends the faults of a plan at their scheduled times.
package inject

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/wait"
)

// A Schedule injects the faults of a plan and records them.
type Schedule struct {
	Plan *plan.Plan
	Log  interface {
		Add(history.Event)
		Now() time.Duration
	}

	// Begin starts a step's fault on one node or client, and returns a function that ends it.
	Begin func(s *plan.Step, target int) (end func(), err error)

	// IfHeld selects the targets of a step that has [plan.Step.IfHeld] set.
	IfHeld func(ctx context.Context, s *plan.Step) (nodes, clients []int)

	// Await, if not nil, is called when any other step is due. The step starts when Await returns.
	Await func(ctx context.Context, s *plan.Step)
}

// maxDelay limits a delayed schedule to this multiple of the plan's length.
const maxDelay = 4

// Run returns when the plan's length has passed and every fault has ended. If a fault cannot start
// or ctx ends, Run ends the active faults and returns the cause.
//
// In real time a fault can take longer than planned: a busy machine needs seconds to restart a
// container. Consecutive steps must not overlap, because two faults that each affect a minority of
// the nodes could together affect a majority. A step is therefore delayed by as much as the steps
// before it ended late. A delayed step is dropped if it would start after maxDelay times the plan's
// length.
func (r *Schedule) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return wait.For(ctx, r.Plan.Length) })
	start, ends := r.Log.Now(), make([]ending, len(r.Plan.Steps))
	for i := range ends {
		ends[i].known = make(chan struct{})
	}
	for i := range r.Plan.Steps {
		g.Go(func() error {
			defer close(ends[i].known)
			r.step(ctx, g, i, start, ends)
			return nil
		})
	}
	return g.Wait()
}

type ending struct {
	known chan struct{} // closed when the step is over
	late  time.Duration // the delay past the planned end; valid once known is closed
}

// step runs step i. Each target has its own goroutine in g, so that an error ends the run at once.
func (r *Schedule) step(ctx context.Context, g *errgroup.Group, i int, start time.Duration, ends []ending) {
	s := &r.Plan.Steps[i]
	if wait.For(ctx, s.At) != nil {
		return
	}
	at := s.At + r.late(ends, s)
	if at > s.At && at >= maxDelay*r.Plan.Length {
		return
	}

	if (s.IfHeld || r.Await != nil) && wait.For(ctx, start+at-r.Log.Now()) != nil {
		return
	}
	switch {
	case s.IfHeld:
		selected := *s
		selected.Nodes, selected.Clients = r.IfHeld(ctx, s)
		s = &selected
	case r.Await != nil:
		r.Await(ctx, s)
	}

	var episodes sync.WaitGroup
	for _, target := range s.Targets() {
		// A simulated run is repeatable only if no two faults start in the same nanosecond.
		offset := time.Duration(i*100 + target)
		episodes.Add(1)
		g.Go(func() error {
			defer episodes.Done()
			return r.episode(ctx, s, target, start+at+offset)
		})
	}
	episodes.Wait()
	// Truncating removes the nanosecond offsets.
	ends[i].late = (r.Log.Now() - (start + s.At + s.For)).Truncate(time.Millisecond)
}

// late waits for the node faults that are planned to end by the time s starts, and returns how late
// they ended.
func (r *Schedule) late(ends []ending, s *plan.Step) (late time.Duration) {
	for i := range r.Plan.Steps {
		if before := &r.Plan.Steps[i]; before.At < s.At && before.At+before.For <= s.At && !ofClients(before) {
			<-ends[i].known
			late = max(late, ends[i].late)
		}
	}
	return late
}

// episode applies the step's fault to one target, starting at the given time.
func (r *Schedule) episode(ctx context.Context, s *plan.Step, target int, at time.Duration) error {
	if wait.For(ctx, at-r.Log.Now()) != nil {
		return nil // Run reports the cause
	}
	e := history.Event{Kind: history.Fault, Fault: s.Fault, Node: target, Size: new(s.Size())}
	switch fault, _ := plan.Find(s.Fault); {
	case ofClients(s):
		e.Node, e.Client = 0, target
	case fault.On == plan.Messages && len(s.Clients) == 1:
		e.Client = s.Clients[0]
	}
	r.Log.Add(e)
	end, err := r.Begin(s, target)
	if err != nil {
		return fmt.Errorf("%s of %d: %w", s.Fault, target, err)
	}
	_ = wait.For(ctx, s.For) // end the fault even if the run is cancelled
	end()
	e.Kind, e.Size = history.Heal, nil
	r.Log.Add(e)
	return nil
}

func ofClients(s *plan.Step) bool {
	fault, _ := plan.Find(s.Fault)
	return fault.On.OfClients()
}
