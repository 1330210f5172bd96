package retry

import (
	"cmp"
	"slices"

	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/node"
)

// conclude returns why a call that has run out of time does not have the lock, or nil if there is
// no evidence. It implements "Running out of time" in docs/usage.md.
func (l *Loop) conclude() *Failure {
	heldHere, latest, current := l.evidence()
	outage := l.outage()
	switch {
	case heldHere:
		return l.inUse()
	case current && (latest.Class == NoQuorum || latest.Class == Held && latest.Unconfirmed):
		return latest // it already accounts for the nodes that have failed
	case outage != nil:
		return outage
	case latest == nil:
		return nil
	case latest.Class == NoQuorum:
		return withoutHolder(*latest) // nothing has shown the end of that outage, or of the loss guard's delay
	case !current:
		return l.inUse() // that holder may be gone, so it is not named
	case latest.Class == Held:
		return latest
	default:
		return l.cutShort(*latest)
	}
}

// cutShort gives a class to a split or undecided vote that the call had no time to repeat.
func (l *Loop) cutShort(f Failure) *Failure {
	switch {
	case f.Unconfirmed && l.planner.Confirm:
		f.Class = NoQuorum // SkipHeld needs proof of a holder
	case f.Holder.Known:
		f.Class = Held // the value may have a holder, which Split would deny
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

	heldHere, shared, stale := entry.Obstacle() // includes the failures of this loop
	switch busy := entry.Busy(); {
	case busy && (shared == nil || shared.Class != Held || stale):
		return heldHere, l.inUse(), true
	case shared == nil, stale && l.earlier != nil:
		return heldHere, own, own != nil
	default:
		return heldHere, shared, !stale || shared.watched
	}
}

// withoutHolder returns a copy of f that names no owner.
func withoutHolder(f Failure) *Failure {
	f.Holder, f.Unconfirmed = token.Found{}, false
	f.Replies = slices.Clone(f.Replies)
	for i := range f.Replies {
		f.Replies[i].Found = token.Found{}
	}
	return &f
}

// inUse returns the failure for a lock whose current holder no node has shown.
func (l *Loop) inUse() *Failure { return &Failure{Class: Held, Name: l.waiter.spec.Name} }

// outage returns the failure for an outage that the client knows of, or nil.
func (l *Loop) outage() *Failure {
	spec := &l.waiter.spec
	replies := l.scheduler.nodes.Outage(node.OpAcquire, spec.Key)
	if replies == nil {
		return nil
	}
	return &Failure{Class: NoQuorum, Name: spec.Name, Replies: replies, ConnectWait: l.connectWait}
}
