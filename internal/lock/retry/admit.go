package retry

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
)

// admit prepares an attempt that has no key on any node yet. If it returns false, the loop is
// interrupted or has a new step.
func (l *Loop) admit() bool {
	l.key = lockkey.New(&l.spec)
	if !l.planner.waitsForSuspects() {
		l.key.SkipSuspects()
	}
	if !l.connect() {
		return false
	}
	if l.takeSlot() {
		return l.probeOutage()
	}
	if !l.interrupted {
		l.plan(&Failure{Class: NoQuorum, Overloaded: l.isOverloaded()}, 0, l.scheduler.nodes.Now(), 0)
	}
	return false
}

// probeOutage makes a waiting call or a retry read the key first if timeouts have left no quorum. The
// nodes may be slow only for this client, whose attempts would then block others without ever winning.
// probeOutage returns false if the read has failed, which counts as a failed attempt.
func (l *Loop) probeOutage() bool {
	nodes := l.scheduler.nodes
	isFirstTry := !l.planner.Wait && l.planner.series == 0
	if suspects, quorumLeft := nodes.Suspects(); quorumLeft || suspects == 0 || isFirstTry {
		return true
	}

	start := nodes.Now()
	report, ok := lockkey.ProbeQuorum(l.ctx, &l.spec)
	if !ok {
		l.Failed(report, start, nodes.Now()-start)
	}
	return ok
}

// connect waits for a quorum of connections, unless that has already failed in this series.
// It returns false if the loop was interrupted.
func (l *Loop) connect() bool {
	if l.connectWait > 0 {
		return true
	}
	nodes := l.scheduler.nodes
	wasted, err := nodes.AwaitQuorum(l.ctx, nodes.Activity.Draining, nodes.ConnectTimeout)
	if err == nil {
		l.connectWait = wasted
		return true
	}
	if outage, ok := errors.AsType[*nodeset.OutageError](err); ok {
		f := &Failure{Class: NoQuorum, Replies: outage.Replies, ConnectWait: outage.Waited}
		l.reportAttempt(l.planner.tries+1, 0, f)
		l.record(f, nodes.Now())
	}
	l.interrupted = true
	return false
}

// takeSlot returns false if the loop was interrupted or no slot became free in time.
func (l *Loop) takeSlot() bool {
	nodes, slots := l.scheduler.nodes, l.scheduler.slots
	if l.planner.NodeTimeout > nodes.NodeTimeout {
		slots = l.scheduler.slowSlots
	}
	select {
	case slots <- struct{}{}:
		l.slot = slots
		return true
	default:
	}
	l.throttled = true
	timer := time.NewTimer(l.planner.NodeTimeout + nodes.MaxLocalDelay)
	defer timer.Stop()
	select {
	case slots <- struct{}{}:
		l.slot = slots
		return true
	case <-timer.C:
	case <-l.ctx.Done():
	case <-nodes.Activity.Draining.Done():
	}
	l.checkInterrupted()
	return false
}

// FreeSlot lets another attempt of the client start, even if the current one has not ended.
func (l *Loop) FreeSlot() {
	if l.slot != nil {
		<-l.slot
		l.slot = nil
	}
}

// isOverloaded reports whether the caller had to wait for a slot although a quorum is
// responsive. During an outage, the slots are full because attempts time out.
func (l *Loop) isOverloaded() bool {
	_, quorumLeft := l.scheduler.nodes.Suspects()
	return l.throttled && quorumLeft
}
