package nodeset

import (
	"container/list"
	"time"

	"github.com/quorumlock/redlock/internal/lock/minheap"
	"github.com/quorumlock/redlock/node"
)

// CleanupState is the state of a cleanup task. Its values are those of redlock.OrphanState.
type CleanupState uint8

// The states of a cleanup task. All but Pending are final.
const (
	Pending CleanupState = iota + 1
	Deleted
	Gone
	Dropped
)

// A Leftover is a key that nobody holds and that may exist on a node.
type Leftover struct {
	Delete      *node.Command
	Life        time.Duration // the longest that the key lives once it is set
	SetInFlight bool          // an unanswered SET may still arrive
	Queued      bool          // the value may be in the node's queue, which can outlive the key
	Copies      int           // how many times the key may appear, one after the other
	MarkUntil   time.Duration // the end of a released lock's minimum hold, or 0
}

// command returns the delete or, during the minimum hold, the command that writes the marker.
func (l *Leftover) command(now time.Duration) *node.Command {
	ttl := (l.MarkUntil - now).Truncate(time.Millisecond)
	if ttl <= 0 {
		return l.Delete
	}
	return &node.Command{Op: node.OpMark, Key: l.Delete.Key, Value: l.Delete.Value, TTL: ttl}
}

// A task repeats the delete for a leftover until the key is certainly gone.
//
// While a SET is in flight, "absent" proves nothing. The task then continues for one key
// life after the node's first reply, by when a SET that had arrived would have expired. It
// gives up after two key lives. A SET that arrives later still lives for its TTL.
//
// If the value is queued, that time limit starts only when the node has executed a delete. Until
// then, the node can still grant the key to the value, even after a long outage.
type task struct {
	Leftover
	began   time.Duration
	heardAt time.Duration // the node's first reply, or 0

	entry   minheap.Entry[*task] // not queued while a delete is outstanding
	age     *list.Element
	backoff time.Duration
	recheck bool // the node replied to the last delete, but that settled nothing
	paced   bool // entry.Due is a time slot reserved for that recheck
}

func newTask(l Leftover, now time.Duration) *task {
	t := &task{Leftover: l, began: now, backoff: MinBackoff}
	t.entry = minheap.Entry[*task]{Value: t, Due: now + MinBackoff}
	if !l.SetInFlight {
		t.heardAt = now // the key's expiry is already running
	}
	return t
}

// merge adds a newer task for the same value to t.
func (t *task) merge(newer *task) {
	t.SetInFlight = t.SetInFlight || newer.SetInFlight
	t.Copies, t.Life, t.began = max(t.Copies, newer.Copies), max(t.Life, newer.Life), newer.began
	t.MarkUntil = max(t.MarkUntil, newer.MarkUntil)
	if t.heardAt != 0 {
		t.heardAt = newer.heardAt
	}
}

// advance applies the answer to a delete and returns the task's new state.
func (t *task) advance(v node.Vote, now time.Duration) CleanupState {
	if v == node.VoteYes {
		t.Copies--
		if t.Copies <= 0 {
			return Deleted
		}
	}
	if v.Replied() && t.heardAt == 0 {
		t.heardAt = now
	}
	if t.Queued {
		t.began = now
		t.Queued = v != node.VoteYes && !v.Denies()
	}
	switch {
	case v.Denies() && (!t.SetInFlight || now-t.heardAt >= t.Life):
		return Gone
	case now-t.began >= 2*t.Life:
		return Dropped
	default:
		return Pending
	}
}

// backoffLimit returns 1/64 of the key's life, but at least a second and at most a minute. A
// recheck for a SET in flight backs off further if the node has many tasks.
func (t *task) backoffLimit(tasks int) time.Duration {
	limit := max(maxBackoff, min(t.Life/64, time.Minute))
	if t.recheck && t.SetInFlight {
		limit = max(limit, min(time.Duration(tasks)*idleRecheckGap, t.Life/4))
	}
	return limit
}
