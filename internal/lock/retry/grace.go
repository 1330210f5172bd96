package retry

import (
	"cmp"
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
)

// This file has the rule Grace of docs/algorithm.md. If nodes that come back empty cost a holder its
// quorum, a waiter wins at once, while the holder has yet to find out and to stop.

// GraceLeft returns how much longer a caller that has won must hold back, or 0.
func (l *Loop) GraceLeft() time.Duration {
	nodes, since := l.scheduler.nodes, l.awaitedSince()
	if since == 0 {
		return 0
	}
	began := max(nodes.RecoveredAt(since), l.planner.holder.displacedAt)
	if began == 0 {
		return 0
	}
	return max(began+l.spec.Terms.Grace()-nodes.Now(), 0)
}

// AwaitGrace waits until the grace is over, or the attempt's keys need a renewal. It returns an error if
// ctx ends or the client starts draining.
func (l *Loop) AwaitGrace(ctx context.Context) error {
	return l.holdBack(ctx, min(l.GraceLeft(), l.spec.Terms.Interval()))
}

// CheckDisplacement starts a grace if the restart of a minority may have cost the previous holder its
// quorum. A displaced holder keeps its remaining keys until it has stopped, whereas a release deletes them.
// CheckDisplacement returns an error if ctx ends or the client starts draining.
func (l *Loop) CheckDisplacement(ctx context.Context) error {
	nodes, spec, since := l.scheduler.nodes, &l.spec, l.awaitedSince()
	if since == 0 || l.GraceLeft() > 0 {
		return nil
	}
	grace := spec.Terms.Grace()
	returns := nodes.ReturnsAfter(max(since, nodes.Now()-grace))
	if returns.Nodes == 0 {
		return nil
	}

	replies, ok := l.inspect(ctx, 0)
	if !ok {
		return l.interruption(ctx)
	}
	if !l.showsDisplacedHolder(replies, returns) {
		return nil
	}

	// By the next read, a release in flight has arrived, and a failed attempt has been rolled back.
	if err := l.holdBack(ctx, min(spec.NodeTimeout, returns.Last+grace-nodes.Now())); err != nil {
		return err
	}
	later, ok := l.inspect(ctx, 0)
	if !ok {
		return l.interruption(ctx)
	}
	for i, r := range later {
		if r.Vote.Denies() && r.Found != replies[i].Found {
			replies[i].Found = token.Found{}
		}
	}

	if l.showsDisplacedHolder(replies, returns) {
		l.planner.holder.displacedAt = returns.Last
	}
	return nil
}

// showsDisplacedHolder reports whether the replies show another value that may have had a quorum, together
// with the nodes that have just returned and those that have not answered.
func (l *Loop) showsDisplacedHolder(replies nodeset.Complete, returns nodeset.Returns) bool {
	nodes := l.scheduler.nodes
	for i, witness := range replies {
		value := witness.Found.Value
		isRival := witness.Found.Known && value != l.key.Value() && !nodes.Orphans.Has(value)
		if !isRival || returns.LastOutage.Has(i) { // a node that was down may have missed the release
			continue
		}

		votes := returns.Nodes | returns.LastOutage
		for j, r := range replies {
			if r.Found == witness.Found || !r.Vote.Denies() { // every successful read has such a vote
				votes |= nodeset.Bit(j)
			}
		}
		if votes.Len() >= nodes.Quorum {
			return true
		}
	}
	return false
}

// awaitedSince returns when the caller began to wait for a holder, or 0 if it has not.
func (l *Loop) awaitedSince() time.Duration {
	if !l.planner.waitsForHolders() {
		return 0
	}
	return l.planner.holder.awaitedSince
}

// holdBack pauses an attempt that has won.
func (l *Loop) holdBack(ctx context.Context, pause time.Duration) error {
	l.FreeSlot()
	l.record(l.inUse(), l.scheduler.nodes.Now()) // a caller that gives up must not report the outage, which is over

	l.reportWait(pause, "")
	if !l.sleep(ctx, pause, nil) {
		return l.interruption(ctx)
	}
	return nil
}

// interruption returns why a wait has ended early: ctx has ended, or the client is draining.
func (l *Loop) interruption(ctx context.Context) error {
	return cmp.Or(context.Cause(ctx), context.Cause(l.scheduler.nodes.Activity.Draining))
}
