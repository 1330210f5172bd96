package roundstate

import (
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
)

// A repair follows a check that has found a quorum, but a second node can lose the key in between. A rival
// can then acquire and release the lock before the repair arrives, and the repaired node would hide that. A node
// that gains the key from its queue would hide it too.
//
// Such a node is therefore unproven until a quorum of other nodes has said yes to later checks. Meanwhile
// its yes can win a round, but it counts toward a loss as if it still lacked the key.
//
// The acquisition's own SET is no gain, even if its reply is late or lost. It has almost always run in time, and
// one slow reply would otherwise make the lock depend on all its other nodes.

// A proof records which nodes have gained the key of a held lock, until a quorum of other nodes confirms the key.
type proof struct {
	isHeld    bool         // see Token.Hold
	gains     uint32       // how often a node has gained the key
	repairing nodeset.Mask // the nodes that may execute a repair that has timed out
	unproven  nodeset.Mask // see Token.Unproven
	witnesses nodeset.Mask // the other nodes that have said yes to a check begun after the latest gain
}

// Hold records that the acquisition has succeeded. Earlier gains were part of it.
func (t *Token) Hold() { t.proof.isHeld = true }

// Unproven returns the nodes that count toward a loss although they may have the key.
func (t *Token) Unproven() nodeset.Mask { return t.proof.unproven }

// prove records an answer to r, and reports whether the node has gained the key. It must be called before the
// ledger has the answer.
func (t *Token) prove(r *Round, a Answer) (gained bool) {
	p, bit := &t.proof, nodeset.Bit(a.Node)
	isRepair := r.Op == node.OpHeal
	isAcquisition := r.Op.Sets() && !isRepair
	switch {
	case !p.isHeld, isAcquisition:
	case isRepair && a.Vote == node.VoteUnknown:
		p.repairing |= bit
	case a.Vote != node.VoteYes:
	case isRepair, p.repairing.Has(a.Node), t.slots[a.Node].MayGain():
		p.gains++
		p.repairing &^= bit
		p.unproven |= bit
		p.witnesses = 0
		return true
	case r.Goal == Check && r.gainsBefore == p.gains:
		p.witnesses |= bit &^ p.unproven
		if p.witnesses.Len() >= r.Need {
			p.unproven = 0
		}
	}
	return false
}
