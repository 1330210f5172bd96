package lockkey

import (
	"time"

	"github.com/quorumlock/redlock/node"
)

// A ballot is a node's answer, as it counts, and its latency.
type ballot struct {
	node.Answer
	elapsed time.Duration
}

// plainYes is nearly every answer of a healthy node. It is never modified.
var plainYes = node.Answer{Vote: node.VoteYes}

// A ballotBox stores a request's ballot. An answer is as large as the rest of a request, so all boxes
// share plainYes, and only other answers are allocated. An empty box has the zero ballot.
type ballotBox struct {
	answer  *node.Answer
	elapsed time.Duration
}

func (x *ballotBox) put(b ballot) {
	x.answer, x.elapsed = &plainYes, b.elapsed
	if b.Answer != plainYes {
		x.answer = new(b.Answer)
	}
}

func (x *ballotBox) get() ballot {
	if x.answer == nil {
		return ballot{}
	}
	return ballot{*x.answer, x.elapsed}
}
