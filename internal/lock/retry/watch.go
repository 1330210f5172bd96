package retry

import (
	"math/bits"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/internal/lock/waitlist"
	"github.com/quorumlock/redlock/node"
)

// A queueWatch follows the polls of one waiter. It does no I/O.
type queueWatch struct {
	holder token.Found // the key's value at the last poll
	polls  int         // consecutive polls that found holder since join
	ahead  int         // earlier waiters at the last poll, or 0 if the node does not say
}

// join resets the poll count when the waiter enters the queue.
func (w *queueWatch) join() { w.polls = 0 }

// isSteady reports whether consecutive polls have found the same holder.
func (w *queueWatch) isSteady() bool { return w.polls > 1 }

// toConfirm returns a value that may be abandoned, or "". The next poll returns at once if that
// value is still there. An abandoned key is therefore detected after a single wait, and without a
// wait if the client has met it before.
func (w *queueWatch) toConfirm(route *waitlist.Route) token.Value {
	switch w.polls {
	case 0:
		return token.Value(route.Abandoned)
	case 1:
		return w.holder.Value
	default:
		return ""
	}
}

// restartChecks makes a check due if the next poll finds the same holder. A caller that continues
// a long wait cannot rely on its rare checks, and the last check may have been interrupted.
func (w *queueWatch) restartChecks() { w.polls = min(w.polls, 1) }

// shouldCheck reports whether the waiter should check that a quorum still has the queue node's
// value. Checks become rarer during a long hold. Without long polls, the first waiter keeps
// checking, because it must notice a free lock within one poll.
func (w *queueWatch) shouldCheck(longPolls bool) bool {
	return w.isSteady() && (bits.OnesCount(uint(w.polls)) == 1 || w.ahead == 0 && !longPolls)
}

// observe records the reply to a poll.
func (w *queueWatch) observe(reply nodeset.Reply) {
	if !sameLock(reply.Found, w.holder) {
		w.polls = 0
	}
	w.holder, w.ahead = reply.Found, max(reply.Position-1, 0)
	w.polls++
}

// sameLock reports whether a is b, or the minimum-hold marker that b has left.
func sameLock(a, b token.Found) bool { return a == b || a.Value == b.Value+node.MarkSuffix }
