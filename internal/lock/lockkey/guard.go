package lockkey

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
)

// This file applies the restart guard to rounds. docs/guarantees.md has the safety argument.
//
// A restart can erase the vote of an attempt that is still collecting the other votes. If the
// holder then repairs that node and extends its lock with it, the node is in two quorums. Two
// rules together prevent that: the node counts for extensions only after extendAfter, and an
// attempt that took longer than confirmAfter must confirm its votes. The gap between the two
// values allows for drift.
const (
	extendAfter  = time.Second
	confirmAfter = extendAfter / 2
)

// minUptime returns how long a node must have been up before its yes to op counts. window is
// the restart window, or 0 without the guard.
//
// The window applies unless op is listed here, so that a new kind of round is guarded by default.
// Only [Key.Extend] and [Put] lower the result.
func minUptime(op node.Op, window time.Duration) time.Duration {
	switch op {
	case node.OpRelease, node.OpMark, node.OpLook, node.OpRaise, node.OpQueue: // these never count toward holding a lock
		return 0
	default:
		return window
	}
}

// isTooYoung reports whether a is a yes from a node that restarted too recently to count.
func (r *round) isTooYoung(a *node.Answer) bool {
	return a.Vote == node.VoteYes && r.minUptime > 0 && a.Uptime < r.minUptime
}

// mustConfirm reports whether an attempt that has been collecting its votes since start must ask
// the voters whether they still have the key.
func (k *Key) mustConfirm(start time.Duration) bool {
	return k.nodes().RestartWindow > 0 && k.nodes().Now()-start > confirmAfter
}

// confirmIfSlow takes the result of an attempt that a quorum accepted, and returns it with the
// round whose votes count. In a slow attempt, those are the votes that the nodes confirm.
func (k *Key) confirmIfSlow(ctx context.Context, set Result) (_ Result, votes *round) {
	if !k.mustConfirm(set.round.start) {
		return set, set.round
	}
	r := newRound(&k.tracker, roundstate.Vote, k.tracker.checkCommand())
	voters := set.round.state.Yes()
	r.state.Nodes, r.state.Required, r.state.Want = voters, voters, set.round.state.Want
	r.launch()
	confirmed := k.awaitQuorum(ctx, r)
	set.Won, set.Err, set.unconfirmed = confirmed.Won, confirmed.Err, !confirmed.Won
	return set, r
}
