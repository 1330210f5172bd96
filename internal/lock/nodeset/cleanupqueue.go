package nodeset

import (
	"container/list"
	"time"

	"github.com/quorumlock/redlock/internal/lock/minheap"
	"github.com/quorumlock/redlock/node"
)

const (
	maxTasks   = 10_000 // per node; the oldest task is dropped
	maxDeletes = 256    // outstanding per node

	// A recheck repeats a delete that settled nothing. Rechecks on one node are at least minRecheckGap
	// apart. While a SET is in flight, they back off until they are idleRecheckGap apart on average.
	minRecheckGap  = 6 * time.Millisecond
	idleRecheckGap = 50 * time.Millisecond
)

// A cleanupQueue schedules the cleanup tasks of one node. It does no I/O and no locking.
// The zero value is empty.
type cleanupQueue struct {
	tasks       map[string]*task // by value
	byDue       minheap.Heap[*task]
	byAge       list.List
	outstanding int           // deletes that await their answers
	nextRecheck time.Duration // the earliest free time slot
}

// add adds t, or merges it into the task for the same value. It returns the task that it
// dropped to make room, if any.
func (q *cleanupQueue) add(t *task) (added bool, dropped *task) {
	if known := q.tasks[t.Delete.Value]; known != nil {
		known.merge(t)
		return false, nil
	}
	if q.tasks == nil {
		q.tasks = make(map[string]*task)
	}
	if len(q.tasks) >= maxTasks {
		dropped = q.byAge.Front().Value.(*task)
		q.remove(dropped)
	}
	q.tasks[t.Delete.Value], t.age = t, q.byAge.PushBack(t)
	q.byDue.Push(&t.entry)
	return true, dropped
}

func (q *cleanupQueue) remove(t *task) {
	delete(q.tasks, t.Delete.Value)
	q.byAge.Remove(t.age)
	q.byDue.Remove(&t.entry)
}

// setAnswered records that the SET for value is no longer in flight, and makes its task due.
func (q *cleanupQueue) setAnswered(value string, now time.Duration) bool {
	t := q.tasks[value]
	if t == nil {
		return false
	}
	t.SetInFlight = false
	q.makeDue(t, now)
	return true
}

// makeDue ends the backoff of t.
func (q *cleanupQueue) makeDue(t *task, now time.Duration) {
	t.recheck, t.entry.Due = false, now
	q.byDue.Fix(&t.entry)
}

// expedite makes all tasks due, except those that have reserved a time slot.
func (q *cleanupQueue) expedite(now time.Duration) {
	q.byDue.Update(func(e *minheap.Entry[*task]) {
		if !e.Value.paced {
			e.Due, e.Value.backoff = min(e.Due, now), 0
		}
	})
}

// nextDue returns when to call take, or false if answers must arrive first. Waiting until half
// of the maxDeletes slots are free keeps the batches large.
func (q *cleanupQueue) nextDue() (time.Duration, bool) {
	if q.byDue.Len() == 0 || q.outstanding > maxDeletes/2 {
		return 0, false
	}
	return q.byDue.Peek().Due, true
}

// take returns up to limit tasks that are due. The caller must call answered for each.
func (q *cleanupQueue) take(limit int, now time.Duration) (due []*task) {
	for len(due) < limit && q.outstanding < maxDeletes && q.byDue.Len() > 0 && q.byDue.Peek().Due <= now {
		if t := q.byDue.Peek().Value; t.recheck && !t.paced {
			q.pace(t, now)
			continue
		}
		due = append(due, q.byDue.Pop().Value)
		q.outstanding++
	}
	return due
}

// pace moves a recheck to the next free time slot. The delay counts toward its backoff.
func (q *cleanupQueue) pace(t *task, now time.Duration) {
	t.entry.Due, t.paced = max(now, q.nextRecheck), true
	t.backoff += t.entry.Due - now
	q.nextRecheck = t.entry.Due + minRecheckGap
	q.byDue.Fix(&t.entry)
}

// answered applies the answer to t's delete and returns t's final state, or Pending if there
// is nothing to report. raced means that the delete was sent while the SET was in flight.
func (q *cleanupQueue) answered(t *task, vote node.Vote, raced bool, now time.Duration) CleanupState {
	q.outstanding--
	if q.tasks[t.Delete.Value] != t {
		return Pending // the task was dropped, which has already been reported
	}
	if vote.Denies() && raced && !t.SetInFlight {
		vote, t.backoff = node.VoteUnknown, 0 // the SET may have run after this delete
	}
	state := t.advance(vote, now)
	if state != Pending {
		q.remove(t)
		return state
	}
	t.recheck, t.paced = vote == node.VoteError || t.SetInFlight && vote.Replied(), false
	t.backoff = nextBackoff(t.backoff, t.backoffLimit(len(q.tasks)))
	t.entry.Due = now + t.backoff
	q.byDue.Push(&t.entry)
	return Pending
}

// deletes returns the commands of all tasks, oldest first.
func (q *cleanupQueue) deletes(now time.Duration) (commands []*node.Command) {
	for e := q.byAge.Front(); e != nil; e = e.Next() {
		commands = append(commands, e.Value.(*task).command(now))
	}
	return commands
}
