package lockkey

import (
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/node"
)

// An attempt can win although a minority of nodes has refused its key. This file tracks those nodes
// until they have the key, so that the holder can repair them early.

// WatchRefusals calls Hooks.Refused if a node has refused the key. Because Set returns as soon as it has
// a quorum, the refusal and the call may also come later.
func (k *Key) WatchRefusals() {
	t := &k.tracker
	t.mu.Lock()
	t.watched = true
	refused := t.refused != 0
	t.mu.Unlock()

	if refused {
		t.env.Hooks.Refused(t.value)
	}
}

// IsRefused reports whether a node has refused the key, and is not known to have it now.
func (k *Key) IsRefused() bool {
	k.tracker.mu.Lock()
	defer k.tracker.mu.Unlock()
	return k.tracker.refused != 0
}

// trackRefusal updates refused after a node's answer to req.
func (t *tracker) trackRefusal(req *node.Request, vote node.Vote) {
	isAttempt := req.Op == node.OpAcquire || req.Op == node.OpSwap
	switch {
	case vote == node.VoteYes:
		t.mu.Lock()
		defer t.mu.Unlock()
		t.refused &^= nodeset.Bit(req.Index)
	case isAttempt && vote.Denies(): // includes a node that lacks the old value in Replace
		t.noteRefusal(req.Index)
	}
}

// noteRefusal records that node i has refused the key.
func (t *tracker) noteRefusal(i int) {
	t.mu.Lock()
	report := t.watched && t.refused == 0
	t.refused |= nodeset.Bit(i)
	t.mu.Unlock()

	if report {
		t.env.Hooks.Refused(t.value)
	}
}
