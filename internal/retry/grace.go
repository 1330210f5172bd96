package retry

import (
	"cmp"
	"context"
	"time"
)

// This file has the rule Grace of docs/algorithm.md. If a majority of the nodes comes back empty, a
// waiter wins at once, while the holder has yet to find out and to stop.

// GraceLeft returns how much longer a caller that has won must hold back, or 0.
func (l *Loop) GraceLeft() time.Duration {
	nodes, terms := l.scheduler.nodes, l.waiter.spec.Terms
	waitsForHolders := l.planner.Wait && !l.planner.SkipHeld
	since, recovered := l.planner.holder.awaitedSince, nodes.RecoveredAt()
	if !waitsForHolders || since == 0 || since >= recovered {
		return 0
	}
	return max(recovered+terms.Grace()-nodes.Now(), 0)
}

// AwaitGrace waits until the grace is over, or the attempt's keys need a renewal. It returns an error if
// ctx ends or the client starts draining.
func (l *Loop) AwaitGrace(ctx context.Context) error {
	nodes := l.scheduler.nodes
	l.FreeSlot()
	l.record(l.inUse(), nodes.Now()) // a caller that gives up must not report the outage, which is over

	pause := min(l.GraceLeft(), l.waiter.spec.Terms.Interval())
	l.reportWait(pause, "")
	if !l.sleep(ctx, pause, nil) {
		return cmp.Or(context.Cause(ctx), context.Cause(nodes.Activity.Draining))
	}
	return nil
}
