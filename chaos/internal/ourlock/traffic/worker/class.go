package worker

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// classOf returns an error's class, and the owner that it names as the holder.
func classOf(err error) (class, holder string) {
	switch {
	case err == nil:
		return history.OK, ""
	case errors.Is(err, redlock.ErrLost): // test first: ErrLost may also wrap one of the errors below
		class = history.IsLost
	case errors.Is(err, redlock.ErrHeld):
		class = history.IsHeld
	case errors.Is(err, redlock.ErrSplit):
		class = history.IsSplit
	case errors.Is(err, redlock.ErrNoQuorum):
		class = history.NoQuorum
	case errors.Is(err, redlock.ErrReleased):
		class = history.WasDone
	case errors.Is(err, redlock.ErrClosed):
		class = history.Closed
	case isContextError(err):
		class = history.Context
	default:
		class = history.Invalid
	}
	var q *redlock.QuorumError
	if !errors.As(err, &q) {
		return class, ""
	}
	if class == history.IsHeld || class == history.NoQuorum && q.Unconfirmed {
		holder = q.Holder()
	}
	return class, holder
}

func isContextError(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// interruptOf returns the mark of a call that its context or wait limit has ended with err, or ""
// for any other call. health is the state of the client's nodes at the end of the call.
func interruptOf(err error, health []redlock.NodeHealth) string {
	var q *redlock.QuorumError
	if !errors.As(err, &q) {
		q = &redlock.QuorumError{}
	}
	if !isContextError(err) && q.WaitLimit == 0 {
		return ""
	}

	possiblyHeld := errors.Is(err, redlock.ErrHeld) && q.Unconfirmed
	switch {
	case !hasQuorum(health, q) && !possiblyHeld:
		return history.KnownOutage
	case q.Need > quorum.Majority(len(health)):
		return history.Delayed
	case q.Class == nil, errors.Is(err, redlock.ErrNoQuorum) && q.WaitLimit > 0 && len(q.Nodes) == 0:
		return history.NoEvidence
	default:
		return history.OutOfTime
	}
}

// hasQuorum reports whether a quorum of the nodes may be able to vote. Health does not say which
// commands a faulty node rejects, so that node counts unless failure blames it. A node that has failed
// in this instant counts too, because the call chose its error before it sent the rollback that
// revealed the failure.
func hasQuorum(health []redlock.NodeHealth, failure *redlock.QuorumError) bool {
	voters := 0
	for i := range health {
		n := &health[i]
		mayVote := n.State == redlock.NodeUp || n.State == redlock.NodeFaulty && !blames(failure, n.Node)
		if mayVote || time.Since(n.Since) <= 0 {
			voters++
		}
	}
	return voters >= quorum.Majority(len(health))
}

// blames reports whether failure is an outage with an error reply from the node at addr.
func blames(failure *redlock.QuorumError, addr string) bool {
	return errors.Is(failure.Class, redlock.ErrNoQuorum) && slices.ContainsFunc(failure.Nodes, func(r redlock.NodeResult) bool {
		return r.Node == addr && r.Vote == node.VoteError
	})
}

// nameOf returns the client name in a holder string, without the plan's owner suffix and the suffix
// of a minimum-hold marker. A holder that lacks the owner suffix is not a client of this run, and
// is returned quoted.
func nameOf(holder, suffix string) string {
	if holder == "" {
		return ""
	}
	name, ok := strings.CutSuffix(strings.TrimSuffix(holder, node.MarkSuffix), suffix)
	if !ok {
		return strconv.Quote(holder)
	}
	return name
}
