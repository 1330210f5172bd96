package lockkey

import (
	"errors"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
)

// A handoff is the first round of the next waiter of the same client. The previous holder's
// release sends it: on each node, one OpSwap replaces both the delete and the SET.
//
// A lagging node gets its swap at once, although the delete must wait for the previous key's
// request there. A delete alone would leave the queue node empty while the lock is held. That
// node would grant the key at the next poll, and each waiter's rollback would wake another.
type handoff struct {
	round
	set        node.Command // the plain SET for the nodes that cannot swap
	release    *Release     // the previous holder's release
	stillLocal func() bool
	swaps      nodeset.Mask // the nodes that get a swap
}

// These flags, in request.events, track a delete that a swap replaces. The delete is completed
// once both deleteDue and swapAnswered are set, which can happen in either order.
const (
	deleteDue  = 1 << iota
	keySetLate // the swap may have overtaken the request that set the previous key
	swapAnswered
	swapReplaced // the swap's answer says that it has removed the previous key
)

// HandOff is like Release, but gives the key directly to the Key next, which must be unused. The
// owner of that Key continues with Start and Set. stillLocal reports whether the lock is still
// moving between the callers of this client.
func (k *Key) HandOff(next *Key, stillLocal func() bool) *Release {
	r := &Release{}
	h := &handoff{release: r, stillLocal: stillLocal}
	next.initSet(&h.round, h)
	h.set = h.command
	h.command.Op, h.command.Old = node.OpSwap, string(k.tracker.value)
	next.handoff, r.handoff = &h.round, h

	r.init(&k.tracker, r, roundstate.Release, k.tracker.command(node.OpRelease, 0)) // without Pass, so it wakes no other client
	r.avoidSuspects(true)
	for i, m := range h.nodes().Members {
		switch {
		case !m.Responsive():
			h.state.Nodes &^= nodeset.Bit(i)
			next.tracker.doubt(i)
		case k.tracker.needsKey(i): // an overtaken extension would report a loss
			h.state.Nodes &^= nodeset.Bit(i)
			next.tracker.doubt(i) // the node keeps the previous value until its delete
		case m.CanQueue(k.tracker.key):
			h.swaps |= nodeset.Bit(i)
		default: // a plain SET follows the delete
			h.requests[i].Command = &h.set
		}
	}
	r.launch()
	h.launch()
	return r
}

// replace intercepts the release's Send action for a node that gets a swap, and reports whether it
// did. The delete is then not sent, and Answered completes it with the swap's answer. If the swap
// was already answered without removing the key, replace sends the delete after all.
func (h *handoff) replace(a roundstate.Action) bool {
	del := &h.release.requests[a.Node]
	if a.Kind != roundstate.Send || !h.swaps.Has(a.Node) || !del.Begin() {
		return false
	}
	if a.Delayed && a.MayHold {
		del.events.Or(keySetLate)
	}
	switch events := del.events.Or(deleteDue); {
	case events&swapReplaced != 0: // a delete would find the next key, and report a loss
		del.Answer(node.Answer{Vote: node.VoteYes})
	case events&swapAnswered != 0:
		h.sendDelete(del, *del.Command)
	}
	return true
}

// Answered implements node.Receiver. It answers a replaced delete too, or
// sends it after all if the swap may have left the previous key.
func (h *handoff) Answered(swap *node.Request, a node.Answer) {
	a = nodeset.Sanitize(a)
	h.round.Answered(swap, a)
	del := &h.release.requests[swap.Index]
	flags := uint32(swapAnswered)
	if a.Replaced {
		flags |= swapReplaced
	}
	events := del.events.Or(flags)
	switch {
	case events&deleteDue == 0:
	case errors.Is(a.Err, node.ErrWithdrawn) && !h.isReleased(): // the next waiter has given up
		h.sendDelete(del, h.release.tracker.deleteCommand())
	case a.Vote == node.VoteError, a.Vote == node.VoteNotSent, events&keySetLate != 0 && a.Vote.Replied() && !a.Replaced:
		h.sendDelete(del, *del.Command)
	case a.Vote == node.VoteYes && !a.Replaced:
		del.Answer(node.Answer{Vote: node.VoteAbsent})
	default:
		del.Answer(a)
	}
}

// sendDelete sends command on behalf of del, which has already begun.
func (h *handoff) sendDelete(del *request, command node.Command) {
	h.nodes().Members[del.Index].Send(node.NewRequest(&command, del.Timeout, func(a node.Answer) { del.Answer(a) }))
}

// isReleased reports whether the next waiter has held the lock and begun to release it. That
// also withdraws unsent swaps, but the release itself decides whether to wake another client.
func (h *handoff) isReleased() bool {
	h.tracker.mu.Lock()
	defer h.tracker.mu.Unlock()
	return h.tracker.validTo != 0
}

// deleted is called when a delete has removed the previous key from node i. On a lagging node,
// that may happen after the last local holder has released, and then nobody has woken its queue.
func (h *handoff) deleted(i int) {
	onTime := h.swaps.Has(i) && h.release.requests[i].events.Load()&keySetLate == 0
	if onTime || h.stillLocal() {
		return
	}
	h.release.tracker.advanceQueue(i)
}
