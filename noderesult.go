package redlock

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/node"
)

// A NodeResult is one node's reply in a [QuorumError] or a [LookResult].
type NodeResult struct {
	Node    string        // the node's address, without a password
	Vote    node.Vote     // zero if the other nodes decided first
	Holder  string        // the owner of the value found there, safe to print, or ""
	Err     error         // the cause of a failed vote
	Elapsed time.Duration // from the start of the round to the reply
	Fence   int64         // the fencing token that the node issued, or 0

	// VotesAt is when a restarted node votes again, or zero; see Options.RestartGuard. A yes
	// that did not count is shown as VoteError with [ErrRestarted].
	VotesAt time.Time

	found     token.Found
	hasHolder bool // found belongs to the holder, and is not a key that this client has left behind
}

func (r NodeResult) String() string {
	s := r.Node + ": " + r.Vote.String()
	if r.found.Known {
		s += " (" + r.found.String() + ")"
	}
	if r.Fence > 0 {
		s += fmt.Sprintf(" with fencing token %d", r.Fence)
	}
	if r.Err != nil {
		s += ": " + quote.IfNeeded(r.Err.Error(), quote.MaxError)
	}
	if r.Elapsed > 0 {
		s += " after " + r.Elapsed.Round(time.Microsecond).String()
	}
	return s
}

func nodeResults(replies []nodeset.Reply) []NodeResult {
	if replies == nil {
		return nil
	}
	results := make([]NodeResult, len(replies))
	for i, r := range replies {
		results[i] = NodeResult{Node: r.Node, Vote: r.Vote, Holder: r.Found.Label(), Err: r.Err, Elapsed: r.Elapsed, Fence: r.Fence, found: r.Found}
		if r.Restart != nil {
			results[i].VotesAt = r.Restart.VotesAt
		}
	}
	return results
}

// holderValue returns the holder's value, if the client has identified a holder in results.
func holderValue(results []NodeResult) token.Found {
	for _, r := range results {
		if r.hasHolder {
			return r.found
		}
	}
	return token.Found{}
}
