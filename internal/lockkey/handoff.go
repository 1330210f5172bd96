package lockkey

import (
	"errors"
	"sync"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/node"
)

// A handoff is the first round of the next waiter of the same client. The previous holder's
// release sends it: on each node, one OpSwap replaces both the delete and the SET.
type handoff struct {
	round
	set        node.Command // for the nodes that cannot swap
	previous   *tracker
	stillLocal func() bool

	mu      sync.Mutex
	deletes []*node.Request // by node: the delete that the swap replaces; guarded by mu
	sealed  bool            // no more deletes are replaced; guarded by mu
}

// HandOff is like Release, but gives the key directly to next, on which nothing has been
// called yet. The owner of next continues with Start and Set. stillLocal reports whether
// the lock is still moving between the callers of this client.
func (k *Key) HandOff(next *Key, stillLocal func() bool) *Release {
	h := &handoff{set: next.setCommand(), previous: &k.tracker, stillLocal: stillLocal}
	h.init(&next.tracker, h, h.set, k.nodes().Quorum)
	h.command.Op, h.command.Old = node.OpSwap, string(k.tracker.value)
	h.deletes = make([]*node.Request, len(h.requests))
	h.markStart()
	next.handoff = &h.round

	r := &Release{handoff: h}
	r.begin(&k.tracker, r, k.tracker.command(node.OpRelease, 0)) // it wakes no other client
	r.broadcast(true)
	h.seal()
	return r
}

// replace sends a swap in place of a delete. It returns false if the delete must be sent
// itself, because the node cannot swap or the delete was delayed.
func (h *handoff) replace(del *node.Request) bool {
	i := del.Index
	h.mu.Lock()
	if h.sealed || !h.nodes().Members[i].CanQueue() || !del.Begin() {
		h.mu.Unlock()
		return false
	}
	swap := h.add(i)
	swap.To, h.deletes[i] = h, del
	h.mu.Unlock()

	h.submit(swap)
	if swap.IsTimedByNode() {
		del.TimeByNode()
	}
	return true
}

// seal completes the round once the release has been submitted. A responsive node that
// cannot swap gets a plain SET after its delete. Other nodes do not vote.
func (h *handoff) seal() {
	h.mu.Lock()
	h.sealed = true
	h.mu.Unlock()
	for i, m := range h.nodes().Members {
		switch {
		case h.deletes[i] != nil:
		case m.Responsive() && !m.CanQueue():
			req := h.add(i)
			req.Command = &h.set
			h.submit(req)
		default:
			h.votes.Doubt(i)
		}
	}
	h.startTimer()
}

// replaced returns the delete that a swap replaced on node i, or nil.
func (h *handoff) replaced(i int) *node.Request {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.deletes[i]
}

// Answered implements node.Receiver for the swaps. It answers the replaced delete too, or
// sends it after all if the swap changed nothing.
func (h *handoff) Answered(swap *node.Request, a node.Answer) {
	a = nodeset.Sanitize(a)
	h.round.Answered(swap, a)
	del := h.replaced(swap.Index)
	switch {
	case a.Vote == node.VoteYes && !a.Replaced:
		del.Answer(node.Answer{Vote: node.VoteAbsent})
	case a.Vote == node.VoteError, a.Vote == node.VoteNotSent:
		command := *del.Command
		if errors.Is(a.Err, node.ErrWithdrawn) { // the next waiter has given up
			command = h.previous.deleteCommand()
		}
		h.nodes().Members[swap.Index].Send(node.NewRequest(&command, del.Timeout, func(a node.Answer) { del.Answer(a) }))
	default:
		del.Answer(a)
	}
}

// deleted is called when node i has deleted the previous key. A lagging node may do that
// after the last local holder has released, and then nobody has woken its queue.
func (h *handoff) deleted(i int) {
	if h.replaced(i) != nil || h.stillLocal() {
		return
	}
	t := h.previous
	wake := t.deleteCommand()
	h.nodes().Members[i].Send(node.NewRequest(&wake, t.timeout, func(a node.Answer) {
		if a.Passed {
			t.env.Hooks.Passed(t.key)
		}
	}))
}
