package roundstate

import (
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A Goal is the question that a round must settle.
type Goal uint8

// The goals.
const (
	Vote    Goal = iota // does a quorum say yes?
	Check               // is the key held or lost?
	Release             // did a quorum hold the key until this delete?
	Collect             // what does each node say?
	Discard             // like Collect, but only for the nodes that may have the key
)

func (r *Round) count(a Answer) {
	bit := nodeset.Bit(a.Node)
	r.awaited &^= bit
	switch a.Ballot {
	case quorum.Yes:
		r.yes |= bit
	case quorum.No:
		r.no |= bit
		r.contended = r.contended || a.Vote == node.VoteForeign
	}
	if r.token.slots[a.Node].Deleted() {
		r.deleted |= bit
	}
}

// advance decides the round if there is no reason to wait any longer.
func (r *Round) advance(out []Action) []Action {
	switch {
	case r.decided:
		return out
	case r.awaited == 0, r.isSettled(), r.expired && r.awaited&^r.overdue == 0:
		return r.decide(out)
	case r.awaited&^r.Suspects == 0 && !r.onlySuspects:
		return r.turnToSuspects(out)
	default:
		return out
	}
}

// isSettled reports whether the result is the same whatever the awaited nodes answer.
func (r *Round) isSettled() bool {
	mayWin := (r.yes | r.awaited).Len() >= r.Need
	lacksEssential := r.awaited&r.Essential != 0
	switch r.Goal {
	case Vote:
		wantsMore := !r.quorumSuffices && r.yes.Len() < r.Want && (r.yes|r.awaited).Len() >= r.Want
		return !mayWin || r.Won() && !wantsMore && !lacksEssential
	case Check:
		// This can take longer than a vote. After one failure and one denial among three nodes,
		// the third reply still tells a lost key from an outage.
		won, lost := r.Outcome()
		if mayLose := (r.lacking() | r.awaited).Len() > len(r.token.slots)-r.Need; mayLose {
			return lost
		}
		return won && !lacksEssential || !mayWin
	case Release: // any other answer leaves open whether the lock was lost
		return (r.deleted &^ r.token.Unproven()).Len() >= r.Need
	default:
		return false
	}
}

// turnToSuspects runs once, when only suspects have yet to answer.
func (r *Round) turnToSuspects(out []Action) []Action {
	confirmed, _ := r.support()
	needed := confirmed < r.Need && confirmed+r.Suspects.Len() >= r.Need
	r.onlySuspects = true
	switch {
	case !r.Fallback || !needed:
		return r.decide(out)
	case r.contended && r.Op == node.OpAcquire:
		return append(out, r.action(Contend, 0))
	default:
		return r.AskSuspects(out)
	}
}

func (r *Round) decide(out []Action) []Action {
	for i := range r.Deferred.Indexes {
		out = append(out, r.action(WithdrawSuspect, i))
	}
	r.decided, r.Deferred = true, 0
	return append(out, r.action(Decide, 0))
}

// support returns how many nodes count toward the quorum, and how many may have kept the key throughout.
func (r *Round) support() (confirmed, possible int) {
	if r.Goal == Release {
		return r.token.census()
	}
	return r.yes.Len(), len(r.token.slots) - r.lacking().Len()
}

// lacking returns the nodes that count toward a loss.
func (r *Round) lacking() nodeset.Mask { return r.no | r.awaitingRepair | r.token.Unproven() }

// Outcome reports whether the round is won, and whether so many nodes lacked the key that no quorum
// can have held it. A round can be both won and lost. After a release, the key is then gone, but it was gone
// too early. After a check, a quorum has the key, but only because of a repair.
func (r *Round) Outcome() (won, lost bool) {
	confirmed, possible := r.support()
	return confirmed >= r.Need, possible < r.Need
}

// Won reports whether a quorum has said yes, or has confirmed a release.
func (r *Round) Won() bool {
	won, _ := r.Outcome()
	return won
}

// Yes returns the nodes whose yes was counted.
func (r *Round) Yes() nodeset.Mask { return r.yes }

// No returns the nodes whose denial was counted.
func (r *Round) No() nodeset.Mask { return r.no }

// Pending returns the nodes whose requests have not ended.
func (r *Round) Pending() nodeset.Mask { return r.pending }

// Overdue returns the nodes that the round does not await beyond its deadline.
func (r *Round) Overdue() nodeset.Mask { return r.overdue }

// Awaited returns the nodes whose answers the decision still waits for.
func (r *Round) Awaited() nodeset.Mask {
	if r.decided {
		return 0
	}
	return r.awaited
}
