package nodeset

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// A Reply is one node's part in an operation.
type Reply struct {
	Node    string
	Vote    node.Vote // zero if the others decided before the node answered
	Err     error
	Elapsed time.Duration

	Found    token.Found
	Fence    int64         // see node.Answer
	Left     time.Duration // see node.Answer
	Position int           // see node.Answer
	Next     bool          // see node.Answer

	Restart *RestartError // set if the node is within its restart window, whatever its vote
}

// Partial holds the replies that had arrived when a round was decided. They explain the
// decision, but cannot be counted to answer another question: the missing replies could change
// that answer.
type Partial []Reply

// Complete holds the replies of a round that has waited for every node that it asked. A node
// that failed or was not asked is not evidence either way, so no method counts it.
type Complete []Reply

// Answered returns how many nodes executed the command.
func (c Complete) Answered() int {
	return count(c, func(r Reply) bool { return r.Vote != 0 && !r.Vote.Failed() })
}

// Copies returns how many nodes reported value.
func (c Complete) Copies(value token.Found) int {
	return count(c, func(r Reply) bool { return r.Found.Known && r.Found == value })
}

func count(replies []Reply, matches func(Reply) bool) (n int) {
	for _, r := range replies {
		if matches(r) {
			n++
		}
	}
	return n
}

var (
	errInvalidVote = errors.New("the node returned an invalid vote")
	errNoReason    = errors.New("the node gave no reason")
)

// Sanitize turns an answer that breaks the contract of package node into a failed vote with
// an error. Custom nodes can return anything.
func Sanitize(a node.Answer) node.Answer {
	switch {
	case a.Vote == 0 || a.Vote > node.VoteNotSent:
		return node.Answer{Vote: node.VoteUnknown, Err: errInvalidVote}
	case a.Vote.Failed() && a.Err == nil:
		a.Err = errNoReason
	}
	return a
}
