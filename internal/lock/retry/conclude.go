package retry

import (
	"cmp"
	"slices"

	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// conclude returns why a call that has run out of time does not have the lock, or nil if there is
// no evidence. It implements "Errors at a deadline" in the comment of redlock.Client.Acquire.
func (l *Loop) conclude() *Failure {
	heldHere, latest, current := l.evidence()
	outage := l.outage()
	switch {
	case heldHere:
		return l.inUse()
	case current && latest.accountsForOutage():
		return latest
	case outage != nil:
		return outage
	case latest == nil:
		return nil
	case !current:
		return l.remainsOf(latest)
	case latest.Class == Held:
		return latest
	default:
		return l.classifyInconclusive(*latest)
	}
}

// accountsForOutage reports whether f is itself an outage, or the result "possibly held". A conflict of
// fencing tokens is neither, because a quorum has answered.
func (f *Failure) accountsForOutage() bool {
	return f.Class == NoQuorum && !f.FenceConflict || f.Class == Held && f.Unconfirmed
}

// remainsOf returns what is still true of a failure from before the call, or nil. The result names no
// holder, because that holder may be gone.
func (l *Loop) remainsOf(f *Failure) *Failure {
	if f.Class != NoQuorum {
		return l.inUse()
	}

	nodes, stillFailing := l.scheduler.nodes, 0
	replies := slices.Clone(f.Replies)
	for i := range replies {
		replies[i].Found = token.Found{}
		if replies[i].Vote.Failed() && nodes.Members[i].StillFails(l.spec.Key) {
			stillFailing++
		}
	}

	spare := nodes.Spare()
	if f.Guarded {
		spare-- // a strong quorum needs one more node
	}
	isDelayed := f.Guarded && !f.yielded // the loss guard's delay lasts until the next failure
	if stillFailing <= spare && !isDelayed {
		return nil
	}
	return &Failure{Class: NoQuorum, Name: f.Name, Replies: replies, Guarded: f.Guarded}
}

// classifyInconclusive gives a class to an inconclusive vote that the call had no time to repeat.
func (l *Loop) classifyInconclusive(f Failure) *Failure {
	maySkip := !l.planner.Wait || l.planner.SkipHeld // the caller may skip its job on Held, so it needs a known holder
	switch {
	case f.Unconfirmed && l.planner.Confirm:
		f.Class = NoQuorum // SkipHeld needs proof of a holder
	case f.Holder.Known:
		f.Class = Held // the value may have a holder, which Split would deny
	case len(f.Replies) == 1 && !f.Replies[0].Found.Known && !maySkip:
		f.Class = Held // one node cannot be split, so the key in the way has been released since
	default:
		f.Class = Split
	}
	return &f
}

// evidence returns whether another caller of this client holds the lock, and the latest failure of
// this caller or of a caller ahead of it. current means that there is such a failure, and that it
// describes some moment of this call.
func (l *Loop) evidence() (heldHere bool, latest *Failure, current bool) {
	own := cmp.Or(l.last, l.earlier)
	entry := l.place.entry
	if entry == nil {
		return false, own, own != nil
	}

	obstacle := entry.Obstacle()
	shared := obstacle.Failure // may be a failure of this loop
	switch {
	case obstacle.Busy && (shared == nil || shared.Class != Held || obstacle.Stale):
		// The lock was in use after the shared failure, which names no current holder.
		return obstacle.Held, l.inUse(), true
	case shared == nil, obstacle.Stale && l.earlier != nil:
		// The wait list has learned nothing since this caller joined it.
		return obstacle.Held, own, own != nil
	default:
		return obstacle.Held, shared, !obstacle.Stale || shared.watched
	}
}

// inUse returns the failure for a lock whose current holder no node has shown.
func (l *Loop) inUse() *Failure { return &Failure{Class: Held, Name: l.spec.Name} }

// outage returns the failure for an outage that the client knows of, or nil.
func (l *Loop) outage() *Failure {
	spec := &l.spec
	replies := l.scheduler.nodes.Outage(node.OpAcquire, spec.Key)
	if replies == nil {
		return nil
	}
	return &Failure{Class: NoQuorum, Name: spec.Name, Replies: replies, ConnectWait: l.connectWait}
}
