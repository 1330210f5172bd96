package lockkey

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/roundstate"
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
func minUptime(op node.Op, window time.Duration) time.Duration {
	switch op {
	case node.OpAcquire, node.OpNumber:
		return window
	case node.OpExtend:
		return min(extendAfter, window)
	default:
		return 0
	}
}

// isTooYoung reports whether a is a yes that must not count.
func (r *round) isTooYoung(a *node.Answer) bool {
	return a.Vote == node.VoteYes && r.minUptime > 0 && a.Uptime < r.minUptime
}

// confirmIfSlow returns set, the result of an attempt that a quorum accepted. A slow attempt
// fails unless the same nodes confirm that they still have the key.
func (k *Key) confirmIfSlow(ctx context.Context, set Result) Result {
	t, nodes := &k.tracker, k.nodes()
	if nodes.RestartWindow == 0 || nodes.Now()-set.round.start <= confirmAfter {
		return set
	}
	r := newRound(t, roundstate.Vote, t.checkCommand())
	r.minUptime = nodes.RestartWindow
	voters := set.round.state.Yes()
	r.state.Nodes, r.state.Required = voters, voters
	r.launch()
	confirmed := awaitVotes(ctx, nodes.Activity.Draining, r)
	set.Won, set.Err, set.unconfirmed = confirmed.Won, confirmed.Err, !confirmed.Won
	return set
}
