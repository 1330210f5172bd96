package lockkey

import (
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/node"
)

// This file is the adapter for custom nodes that do not call node.Request.TimeByNode. It answers
// overdue requests in their place. The node can still answer afterward, which tells the cleanup
// what happened.

// timedOut is the answer that the client assumes for a node that is too slow.
var timedOut = node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout}

// timeForNode starts the timeout of the request that was just sent to node i.
func (r *round) timeForNode(i int, delayed bool) {
	if delayed {
		r.after(r.limit(), func() { r.timeOut(nodeset.Bit(i)) })
	} else {
		r.untimed |= nodeset.Bit(i)
	}
}

// timeOut ends the unanswered requests to the given nodes.
func (r *round) timeOut(nodes nodeset.Mask) {
	// Mark all nodes first, so that the caller's next operation waits for none of them.
	for i := range nodes.Indexes {
		if req := &r.requests[i]; !req.IsAnswered() {
			r.nodes().Members[i].Observe(&req.Request, nodeset.Observation{Answer: timedOut, Repeat: true})
		}
	}
	for i := range nodes.Indexes {
		req := &r.requests[i]
		if !r.command.Op.Deletes() { // an unsent delete stays queued, because it is useful however late
			req.Withdraw(node.ErrTimeout)
		}
		if !req.IsAnswered() {
			r.op.Answered(&req.Request, timedOut)
		}
	}
}
