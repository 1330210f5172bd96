package history

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/jobs/period"
	"github.com/quorumlock/redlock/internal/jobs/record"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
)

// futurePeriods is how far ahead [Job.Survey] reads.
const futurePeriods = 10

// Survey is like [Job.Recent], but its result starts with the next periods that already have a result.
// It also returns the schedule of the latest attempt that it has read, or "". It computes the keys from
// j.Calendar, so its cost does not depend on what else the nodes store.
//
// If the calendar has no Since, Survey sets it from those attempts. Before Since, hosts store an
// attempt under the first period that is due.
func (j *Job) Survey(ctx context.Context, now time.Time, n int) (_ []Entry, stored period.Schedule, _ error) {
	attempts := &attemptWatcher{Reader: j.Nodes, seen: map[string]record.Attempt{}}
	watched := Job{Nodes: attempts, Name: j.Name, Calendar: j.Calendar}

	future, futureErr := readFuture(ctx, watched, now)
	past, err := watched.Recent(ctx, now, n)

	current := j.Calendar.At(now)
	stored = attempts.latest(current).Schedule
	if j.Calendar.Since.IsZero() {
		attempts.dropOtherLengths(j.Calendar.Length)
		j.Calendar.Since = attempts.latest(current).Schedule.Since()
		past = j.OmitNeverDue(past)
	}
	return append(future, past...), stored, cmp.Or(err, futureErr)
}

// readFuture returns the next periods that have a result, such as a skip, latest first. It stops at
// the first error.
//
// It reads one period at a time, because each concurrent read opens a connection. Monitors run at the
// start of a minute, as jobs do, and a burst of TLS handshakes would delay the jobs' locks.
func readFuture(ctx context.Context, j Job, now time.Time) (future []Entry, err error) {
	p := j.Calendar.At(now)
	for range futurePeriods {
		p = j.Calendar.At(p.End)
		entries, err := j.Read(ctx, []period.Period{p})
		if err != nil {
			return future, err
		}
		if entries[0].State != Missed {
			future = slices.Insert(future, 0, entries[0])
		}
	}
	return future, nil
}

// An attemptWatcher is a Reader that remembers the attempts among the values that it reads.
type attemptWatcher struct {
	record.Reader

	mu   sync.Mutex
	seen map[string]record.Attempt // by period ID; guarded by mu while reads are in progress
}

func (w *attemptWatcher) Read(ctx context.Context, name string) (nodeset.Complete, error) {
	replies, err := w.Reader.Read(ctx, name)
	if a := record.Judge(name, replies, time.Now()).Attempt; a.Result != "" {
		_, id := record.Split(name)
		w.mu.Lock()
		w.seen[id] = a
		w.mu.Unlock()
	}
	return replies, err
}

// dropOtherLengths forgets the attempts whose periods have another length. They belong to another
// schedule, which can use the same period IDs.
func (w *attemptWatcher) dropOtherLengths(length period.Length) {
	maps.DeleteFunc(w.seen, func(_ string, a record.Attempt) bool { return a.Schedule.Length() != length })
}

// latest returns the attempt that started last, or the zero Attempt. It considers only the future
// periods and the newest period that has begun, so that a backfill of an older period does not count.
func (w *attemptWatcher) latest(current period.Period) (latest record.Attempt) {
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(w.seen))) { // IDs of one calendar sort by time
		if a := w.seen[id]; a.Start.After(latest.Start) {
			latest = a
		}
		if id <= current.ID {
			break
		}
	}
	return latest
}
