package nodeset

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/token"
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

	Restart *RestartError // set if the node is within its restart window, whatever its vote
}

// Count returns how many replies have a vote that matches.
func Count(replies []Reply, matches func(node.Vote) bool) (n int) {
	for _, r := range replies {
		if matches(r.Vote) {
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
