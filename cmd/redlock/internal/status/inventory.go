package status

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/direct"
	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/internal/jobs/record"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
)

// maxConcurrentKeys limits how many keys of a job are read or deleted at a time.
const maxConcurrentKeys = 128

// An inventory is everything that the nodes store about one job, sorted by period ID.
type inventory []storedPeriod

// A storedPeriod is a period that has a record or an attempt on at least one node.
type storedPeriod struct {
	id      string   // empty for the -keep record
	keys    []string // without the prefix
	record  record.Record
	attempt record.Attempt
}

// readInventory finds and reads the keys of a job.
func readInventory(ctx context.Context, servers direct.Servers, prefix, name string) (inventory, error) {
	jobs, err := findJobs(ctx, servers, prefix, []string{name})
	if err != nil {
		return nil, err
	}
	j := jobs[name]
	const keepID = ""
	ids := slices.Concat([]string{keepID}, j.records, j.attempts)
	slices.Sort(ids)
	ids = slices.Compact(ids)

	all := make(inventory, len(ids))
	errs := make([]error, len(ids))
	parallel.Limited(ids, maxConcurrentKeys, func(i int, id string) { all[i], errs[i] = j.readStored(ctx, id) })
	return slices.DeleteFunc(all, func(p storedPeriod) bool { return len(p.keys) == 0 }), cmp.Or(errs...)
}

// readStored reads one period. It leaves out an ordinary lock that has the name of a record.
func (j *job) readStored(ctx context.Context, id string) (storedPeriod, error) {
	p := storedPeriod{id: id}
	names := []string{record.Name(j.Name, id)}
	if id != "" {
		names = append(names, record.AttemptName(j.Name, id))
	}
	for _, name := range names {
		copies, err := record.Read(ctx, j.Nodes, name)
		if err != nil {
			return p, err
		}
		if slices.ContainsFunc(copies.Replies, func(r nodeset.Reply) bool { return isRecordOrAttempt(r.Found.Value) }) {
			p.keys = append(p.keys, name)
			p.record = cmp.Or(p.record, copies.Record)
			p.attempt = cmp.Or(p.attempt, copies.Attempt)
		}
	}
	return p, nil
}

func isRecordOrAttempt(value token.Value) bool {
	return record.In(value) != "" || record.IsAttempt(value)
}

func (all inventory) keys() (keys []string) {
	for _, p := range all {
		keys = append(keys, p.keys...)
	}
	return keys
}

// inUse returns the periods that a host could run again if the job is still installed.
func (all inventory) inUse(now time.Time) inventory {
	var latest record.Attempt
	for _, p := range all {
		if p.attempt.Start.After(latest.Start) {
			latest = p.attempt
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(p storedPeriod) bool { return p.isOver(latest, now) })
}

// isOver reports whether p is so old that an installed job would not run it again. The job's latest
// attempt supplies the schedule if p has no attempt.
func (p storedPeriod) isOver(latest record.Attempt, now time.Time) bool {
	if p.id == "" { // the -keep record suppresses runs for as long as it exists
		return false
	}
	c, err := cmp.Or(p.attempt.Schedule, latest.Schedule).Calendar()
	if err != nil { // only older releases have run the job, or this host lacks its time zone
		return false
	}
	named, err := c.Named(p.id)
	if err != nil || named.ID != p.id { // an older release ran it with another schedule
		return false
	}
	previous := c.Before(c.At(now))
	// A job that always runs with -for lags behind, so only the time of its runs shows that it is installed.
	lastActive := cmp.Or(p.attempt.End, p.attempt.Start)
	ranRecently := p.attempt.Result != record.Planned && !lastActive.Before(previous.Start)
	return named.Start.Before(previous.Start) && !ranRecently
}

// state returns what has become of the period, according to its keys alone.
func (p storedPeriod) state() string {
	switch {
	case p.record.Details().Skipped:
		return "skipped"
	case p.record.Failed():
		return "failed"
	case p.record != "":
		return "done"
	case p.attempt.Result == record.Failed:
		return "failed"
	case p.attempt.Result == record.Planned:
		return "not run"
	case p.attempt.Result != "":
		return "started"
	default:
		return "expired"
	}
}

func (p storedPeriod) label() string { return display.Text(cmp.Or(p.id, "-keep")) }

func (p storedPeriod) String() string { return p.label() + " (" + p.state() + ")" }

func (all inventory) print(out io.Writer) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "PERIOD\tSTATE\tKEYS")
	for _, p := range all {
		var keys []string
		for _, key := range p.keys {
			keys = append(keys, display.Text(key))
		}
		fmt.Fprintf(t, "%s\t%s\t%s\n", p.label(), p.state(), strings.Join(keys, " "))
	}
	return t.Flush()
}
