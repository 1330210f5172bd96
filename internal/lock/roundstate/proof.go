package roundstate

import (
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
)

// A repair follows a check that has found a quorum, but a second node can lose the key in between. A rival
// can then acquire and release the lock before the repair arrives, and the repaired node would hide that.
//
// A repaired node is therefore unproven until a later check finds a quorum of other nodes that have kept the
// key. Meanwhile its yes can win a round, but it counts toward a loss as if it still lacked the key. A node
// that fails to answer proves nothing.

// A proof is what a check can prove, as of its start.
type proof struct {
	nodes   nodeset.Mask // the unproven nodes that already had the key again
	repairs uint32       // Token.repairs
}

// Unproven returns the repaired nodes that count toward a loss.
func (t *Token) Unproven() nodeset.Mask { return t.unproven }

// recordRepair records an answer to a repair, which may be late.
func (t *Token) recordRepair(a Answer) {
	if a.Vote == node.VoteYes || a.Vote == node.VoteUnknown {
		t.unproven |= nodeset.Bit(a.Node)
		t.repairs++
	}
}

func (t *Token) beginProof() proof {
	p := proof{repairs: t.repairs}
	for i := range t.unproven.Indexes {
		if t.slots[i].Holds() {
			p.nodes |= nodeset.Bit(i)
		}
	}
	return p
}

// prove is called when a check has counted an answer.
func (r *Round) prove() {
	t := r.token
	isOutdated := t.repairs != r.proof.repairs // some yes may have preceded the latest repair
	if !isOutdated && (r.yes&^t.unproven).Len() >= r.Need {
		t.unproven &^= r.proof.nodes
	}
}
