package lockkey

import (
	"errors"
	"slices"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/roundstate"
	"github.com/quorumlock/redlock/node"
)

// A handoff is the first round of the next waiter of the same client. The previous holder's
// release sends it: on each node, one OpSwap replaces both the delete and the SET.
type handoff struct {
	round
	set        node.Command // for the nodes that cannot swap
	release    *Release     // of the previous holder
	stillLocal func() bool
}

// HandOff is like Release, but gives the key directly to next, on which nothing has been
// called yet. The owner of next continues with Start and Set. stillLocal reports whether
// the lock is still moving between the callers of this client.
func (k *Key) HandOff(next *Key, stillLocal func() bool) *Release {
	r := &Release{}
	h := &handoff{release: r, stillLocal: stillLocal}
	next.initSet(&h.round, h)
	h.set = h.command
	h.command.Op, h.command.Old = node.OpSwap, string(k.tracker.value)
	next.handoff, r.handoff = &h.round, h

	r.init(&k.tracker, r, roundstate.Release, k.tracker.command(node.OpRelease, 0)) // it wakes no other client
	r.avoidSuspects(true)
	r.runFirst(slices.DeleteFunc(r.begin(nil), h.replace))
	for i, m := range h.nodes().Members {
		switch {
		case r.requests[i].replaced:
		case m.Responsive() && !m.CanQueue(k.tracker.key): // a plain SET follows the delete
			h.requests[i].Command = &h.set
		default:
			h.state.Nodes &^= nodeset.Bit(i)
		}
	}
	h.launch()
	return r
}

// replace reports whether a swap takes the place of one of the release's first actions. A delete
// that has to wait for an earlier request is not among them.
func (h *handoff) replace(a roundstate.Action) bool {
	del := &h.release.requests[a.Node]
	if a.Kind != roundstate.Send || !h.nodes().Members[a.Node].CanQueue(del.Key) || !del.Begin() {
		return false
	}
	del.replaced = true
	return true
}

// Answered implements node.Receiver. It answers a replaced delete too, or
// sends it after all if the swap changed nothing.
func (h *handoff) Answered(swap *node.Request, a node.Answer) {
	a = nodeset.Sanitize(a)
	h.round.Answered(swap, a)
	del := &h.release.requests[swap.Index]
	switch {
	case !del.replaced:
	case a.Vote == node.VoteYes && !a.Replaced:
		del.Answer(node.Answer{Vote: node.VoteAbsent})
	case a.Vote == node.VoteError, a.Vote == node.VoteNotSent:
		command := *del.Command
		if errors.Is(a.Err, node.ErrWithdrawn) && !h.isReleased() { // the next waiter has given up
			command = h.release.tracker.deleteCommand()
		}
		retry := node.NewRequest(&command, del.Timeout, func(a node.Answer) { del.Answer(a) })
		if h.nodes().Members[swap.Index].Send(retry); !retry.IsTimedByNode() {
			h.release.timeForNode(del.Index, true)
		}
	default:
		del.Answer(a)
	}
}

// isReleased reports whether the next waiter has held the lock and begun to release it. That
// also withdraws unsent swaps, but the release itself decides whether to wake another client.
func (h *handoff) isReleased() bool {
	h.tracker.mu.Lock()
	defer h.tracker.mu.Unlock()
	return h.tracker.validTo != 0
}

// deleted is called when node i has deleted the previous key. A lagging node may do that
// after the last local holder has released, and then nobody has woken its queue.
func (h *handoff) deleted(i int) {
	if h.release.requests[i].replaced || h.stillLocal() {
		return
	}
	t := h.release.tracker
	wake := t.deleteCommand()
	h.nodes().Members[i].Send(node.NewRequest(&wake, t.timeout, func(a node.Answer) {
		if a.Passed {
			t.env.Hooks.Passed(t.key)
		}
	}))
}
