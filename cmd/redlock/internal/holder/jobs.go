package holder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/keyscan"
	"github.com/quorumlock/redlock/internal/history"
	"github.com/quorumlock/redlock/internal/period"
	"github.com/quorumlock/redlock/internal/record"
)

// A job is a name for which the nodes may store periods.
type job struct {
	history.Job
	records, attempts []string // the IDs of its keys, in order
}

// findJobs returns the named jobs, or all that have a period. The named jobs are returned even with
// an error.
func (s servers) findJobs(ctx context.Context, prefix string, names []string) (map[string]*job, error) {
	jobs, match := map[string]*job{}, "*"
	add := func(name string) { jobs[name] = &job{Job: history.Job{Name: name, Nodes: reader{s, prefix}}} }
	for _, name := range names {
		add(name)
	}
	if len(names) == 1 {
		match = keyscan.Escape(names[0])
	}
	keys, err := s.names(ctx, prefix, match+"#*:*")
	for _, key := range keys {
		name, id := record.Split(key)
		if len(names) == 0 && jobs[name] == nil {
			if _, unit := period.ParseID(id); unit != 0 { // or it is an ordinary lock
				add(name)
			}
		}
		if j := jobs[name]; j != nil && key == record.Name(name, id) {
			j.records = append(j.records, id)
		} else if j != nil {
			j.attempts = append(j.attempts, id)
		}
	}
	return jobs, err
}

// loadSchedule sets the calendar from the attempt that started last, or else to fallback. The IDs
// of one format sort by time, so only the newest past ID of each format and the future IDs matter.
func (j *job) loadSchedule(ctx context.Context, fallback period.Calendar) error {
	var latest record.Attempt
	seenPast := map[period.Length]bool{}
	for _, id := range slices.Backward(j.attempts) {
		start, unit := period.ParseID(id)
		if seenPast[unit] {
			continue
		}
		seenPast[unit] = start.Before(time.Now())
		copies, err := record.Read(ctx, j.Nodes, record.AttemptName(j.Name, id))
		if err != nil {
			return err
		}
		if copies.Attempt.Start.After(latest.Start) {
			latest = copies.Attempt
		}
	}
	stored, err := latest.Schedule.Calendar()
	if j.Calendar = stored; err != nil {
		j.Calendar = fallback
	}
	if j.Calendar.Length == 0 && latest.Result != "" {
		return fmt.Errorf("cannot use the stored schedule; pass -period, -tz and -offset: %w", err)
	}
	return nil
}

// recent returns the future periods that have a record and the last n periods, newest first. Without
// a schedule, it returns the last n records.
func (j *job) recent(ctx context.Context, now time.Time, n int) ([]history.Entry, error) {
	var recorded []period.Period
	if j.Calendar.Length == 0 {
		for _, id := range slices.Backward(j.records[max(len(j.records)-n, 0):]) {
			recorded = append(recorded, period.Period{ID: id})
		}
		return j.readRecorded(ctx, recorded)
	}
	current := j.Calendar.At(now)
	next, _ := slices.BinarySearch(j.records, current.ID)
	for _, id := range slices.Backward(j.records[next:]) {
		if p, _ := j.Calendar.Named(id); p.ID == id && p.Start.After(current.Start) {
			recorded = append(recorded, p)
		}
	}
	j.IsAbsent = func(id string) bool { return !slices.Contains(j.records, id) && !slices.Contains(j.attempts, id) }
	future, futureErr := j.readRecorded(ctx, recorded)
	past, err := j.Recent(ctx, now, n)
	return append(future, past...), errors.Join(err, futureErr)
}

// readRecorded reads periods whose keys were listed, and omits those that have no record after all.
func (j *job) readRecorded(ctx context.Context, periods []period.Period) ([]history.Entry, error) {
	entries, err := j.Read(ctx, periods)
	return slices.DeleteFunc(entries, func(e history.Entry) bool { return e.State == history.Missed }), err
}
