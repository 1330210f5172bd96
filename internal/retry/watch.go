package retry

import (
	"math/bits"
	"time"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/internal/waitlist"
	"github.com/quorumlock/redlock/node"
)

// progress is what a poll says about a queue.
type progress uint8

const (
	normal    progress = iota
	unchanged          // the key has not changed for a while, and may belong to no lock
	bypassed           // releases do not wake this queue
)

// A queueWatch follows the polls of one waiter. It does no I/O.
//
// Releases bypass a queue if they come from older clients that name the nodes differently
// and so chose another queue node. The first waiter can tell: the key changes more often, or
// for longer, than handoffs within one client can explain. One change is never enough: a
// newcomer may have taken a key that had expired.
type queueWatch struct {
	holder token.Found // at the last poll
	polls  int         // consecutive polls that found holder since join
	polled time.Duration

	first   bool          // the waiter was first at the last poll
	since   time.Duration // when it became first
	changes int           // of holder since then
}

// join starts a new stay in the queue. Changes still count after a grant that was
// overtaken, but the time before it does not.
func (w *queueWatch) join(now time.Duration) { w.polls, w.since, w.polled = 0, now, now }

// isEager reports whether the next poll should return quickly, to see if the key keeps changing.
func (w *queueWatch) isEager(route *waitlist.Route) bool {
	return w.polls <= 1 && w.first || w.polls == 0 && route.Doubted
}

// toConfirm returns a value that has been seen only once, or "". The next poll returns at once
// if that value is still there, so that an abandoned key is detected after a single wait.
func (w *queueWatch) toConfirm() token.Value {
	if w.polls != 1 {
		return ""
	}
	return w.holder.Value
}

// observe records a poll that was sent at asked. If the queue is bypassed, it advances route.
func (w *queueWatch) observe(reply nodeset.Reply, asked time.Duration, route *waitlist.Route) progress {
	changed, stillFirst, waited := !sameLock(reply.Found, w.holder), w.first && reply.Position == 1, w.polled-w.since
	joined := w.polls == 0
	if changed {
		w.polls = 0
	}
	w.polls++
	w.holder, w.polled, w.first = reply.Found, asked, reply.Position == 1

	switch {
	case !stillFirst:
		w.since, w.changes = asked, 0
	case changed:
		w.changes++
		if w.changes > waitlist.MaxHandoffs || w.changes > 1 && waited > waitlist.MaxHandoffTime {
			*w, *route = queueWatch{}, waitlist.Route{Skip: route.Skip + 1, Doubted: true}
			return bypassed
		}
	}
	route.Doubted = w.first && (w.changes > 0 || joined && route.Doubted)
	if w.polls > 1 && bits.OnesCount(uint(w.polls)) == 1 { // ever more rarely during a long hold
		return unchanged
	}
	return normal
}

// sameLock reports whether a is b, or the minimum-hold marker that b has left.
func sameLock(a, b token.Found) bool { return a == b || a.Value == b.Value+node.MarkSuffix }
