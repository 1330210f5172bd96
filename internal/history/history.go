// Package history derives the state of a job's periods from their records and attempts. It only
// reads. Package once and the command "redlock status" share it.
package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/period"
	"github.com/quorumlock/redlock/internal/record"
)

// A State is what has become of a period.
type State string

// The states. Package once documents them.
const (
	Due         State = "due"
	Running     State = "running"
	Done        State = "done"
	Skipped     State = "skipped"
	Failed      State = "failed"
	Interrupted State = "interrupted"
	Missed      State = "missed"
	Unknown     State = "unknown"
)

// An Entry describes one period. The fields up to Reason are those of once.Status.
type Entry struct {
	Period         period.Period
	State          State
	Attempts       int
	Owner          string
	Started, Ended time.Time
	Reason         string

	Final bool // a failure record prevents retries
	Known bool // the nodes store something for this period or, in a result of Recent, an earlier one
}

// A Job is a name with its schedule.
type Job struct {
	Nodes    record.Reader
	Name     string
	Calendar period.Calendar

	// IsAbsent reports whether a period is known to have neither a record nor an attempt, which
	// saves reads in the search for the job's first period. It may be nil.
	IsAbsent func(periodID string) bool
}

// Recent returns the last n periods up to now, newest first, except those that were never due or
// whose records may have expired. If a period is Unknown, it also returns an error.
func (j Job) Recent(ctx context.Context, now time.Time, n int) (entries []Entry, err error) {
	var periods []period.Period
	retention := record.Retention(j.Calendar.Length)
	for p := j.Calendar.At(now); len(periods) < max(n, record.RetainedPeriods) && now.Sub(p.Start) <= retention; p = j.Calendar.Before(p) {
		periods = append(periods, p)
	}
	n = min(n, len(periods))
	if entries, err = j.Read(ctx, periods[:n]); entries[0].State == Missed {
		entries[0].State = Due
	}

	// A period without a trace is missed only if the job is known from an earlier period.
	known, earlier := entries[n-1].Known, periods[n:]
	if j.IsAbsent != nil {
		earlier = slices.DeleteFunc(earlier, func(p period.Period) bool { return j.IsAbsent(p.ID) })
	}
	for size := 1; !known && err == nil && len(earlier) > 0; size *= 4 {
		var batch []Entry
		batch, err = j.Read(ctx, earlier[:min(size, len(earlier))])
		known, earlier = slices.ContainsFunc(batch, func(e Entry) bool { return e.Known }), earlier[len(batch):]
	}
	for i, e := range slices.Backward(entries) {
		known = known || e.Known
		if entries[i].Known = known; e.State == Missed && !known && err != nil {
			entries[i].State = Unknown
		}
	}
	return slices.DeleteFunc(entries, func(e Entry) bool {
		return e.State == Missed && !e.Known || (e.State == Missed || e.State == Due) && !j.Calendar.IsDue(e.Period)
	}), err
}

// Read returns an entry for each period, and the error of the first that became Unknown. A period
// that has not been started is Missed, even if it has not ended.
func (j Job) Read(ctx context.Context, periods []period.Period) ([]Entry, error) {
	entries := make([]Entry, len(periods))
	var group errgroup.Group
	group.SetLimit(16)
	for i, p := range periods {
		group.Go(func() (err error) {
			if entries[i], err = j.read(ctx, p); err != nil {
				entries[i] = Entry{Period: p, State: Unknown}
			}
			return err
		})
	}
	return entries, group.Wait()
}

// read reads in the opposite order to a run's writes, so a run that ends meanwhile looks neither
// interrupted nor missed.
func (j Job) read(ctx context.Context, p period.Period) (Entry, error) {
	var unlocked string // the token of an open attempt that did not hold the lock
	for {
		attempts, err := record.Read(ctx, j.Nodes, record.AttemptName(j.Name, p.ID))
		if err != nil {
			return Entry{}, err
		}
		records, err := record.Read(ctx, j.Nodes, record.Name(j.Name, p.ID))
		e := j.entry(p, attempts.Attempt, records)
		if err != nil || e.State != Interrupted || attempts.Attempt.Token == unlocked {
			return e, err
		}
		if held, err := j.isHeld(ctx, attempts.Attempt.Token); held || err != nil {
			e.State = Running
			return e, err
		}
		unlocked = attempts.Attempt.Token
	}
}

// entry combines an attempt and a record. It assumes that an open attempt is interrupted, and
// that p has ended.
func (j Job) entry(p period.Period, a record.Attempt, records record.Copies) Entry {
	e := Entry{Period: p, State: Missed}
	if a.Result != "" && !a.Schedule.Length().IsShorter(j.Calendar.Length) { // or it is another schedule's
		e.Known = true
		states := map[record.Result]State{record.Open: Interrupted, record.Failed: Failed, record.Unrecorded: Done}
		if state := states[a.Result]; state != "" || records.Token() == a.Token {
			e.State, e.Attempts, e.Owner, e.Started, e.Ended = state, a.Starts, a.Owner, a.Start, a.End
		}
	}
	r := records.Record.Details()
	if records.Record == "" || r.Length.IsShorter(j.Calendar.Length) {
		return e
	}
	if records.Token() != a.Token { // a skip, or a run that stored no attempt, as older clients do
		e.Owner, e.Started, e.Ended = r.Owner, time.Time{}, r.Ended
	}
	switch e.Known = true; {
	case r.Skipped:
		e.State, e.Reason = Skipped, r.Reason
	case records.Record.Failed():
		e.State, e.Final = Failed, true
	default:
		e.State, e.Ended = Done, cmp.Or(e.Ended, r.Ended)
	}
	return e
}

// isHeld reports whether a quorum has the job's lock with the given token. It fails unless a quorum
// agrees either way.
func (j Job) isHeld(ctx context.Context, lockToken string) (bool, error) {
	replies, err := j.Nodes.Read(ctx, j.Name)
	have, quorum := 0, len(replies)/2+1
	for _, r := range replies {
		if v := r.Found.Value; v.Valid() && v.Token() == lockToken && !v.IsMarker() {
			have++
		}
	}
	if err == nil && have < quorum && replies.Answered()-have < quorum {
		err = fmt.Errorf("%w: the nodes that answer disagree on whether the job holds its lock", redlock.ErrNoQuorum)
	}
	return have >= quorum, err
}
