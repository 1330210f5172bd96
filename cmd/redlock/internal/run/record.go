//go:build unix

package run

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/stored"
	"github.com/quorumlock/redlock/cmd/redlock/internal/wait"
)

// A record is a lock that nobody releases. Only the holder of the job's lock writes one, and
// only after the job has ended. Its name is NAME#done for -keep and NAME#done:ID for -period,
// and its owner is "done OWNER TIME", followed by " failed" if the job failed.
const recordSuffix = "#done"

// A record holds the owner without stored.RecordPrefix. The empty record means that there is none.
type record string

func (r record) failed() bool { return strings.HasSuffix(string(r), stored.FailedSuffix) }

// ended returns when the job ended, or the zero time if the record is malformed.
func (r record) ended() time.Time {
	text := strings.TrimSuffix(string(r), stored.FailedSuffix)
	t, _ := time.Parse(time.RFC3339, text[strings.LastIndexByte(text, ' ')+1:])
	return t
}

func (v *invocation) hasRecords() bool { return v.period != nil || v.keep > 0 }

func (v *invocation) keepRecordName() string { return v.name + recordSuffix }

func (v *invocation) recordName() string {
	if v.period == nil {
		return v.keepRecordName()
	}
	return v.keepRecordName() + ":" + v.period.ID
}

// newRecord returns the record of a job that has just ended.
func (v *invocation) newRecord(failed bool) record {
	suffix := " " + time.Now().UTC().Format(time.RFC3339)
	if failed {
		suffix += stored.FailedSuffix
	}
	return record(v.owner(redlock.MaxOwner-len(stored.RecordPrefix+suffix)) + suffix)
}

// skipIfRecorded reports whether a record rules out running the job. If so, the error carries
// the exit status.
func (v *invocation) skipIfRecorded(ctx context.Context) (skipped bool, err error) {
	deadline := time.Now().Add(v.masters.ConnectTimeout())
	r, err := v.findRecord(ctx)
	// The holder retries, because the other hosts have left the job to it.
	for v.lock != nil && exit.CodeOf(err) == exit.NoQuorum && time.Now().Before(deadline) {
		if err = wait.For(ctx, v.masters.NodeTimeout); err == nil {
			r, err = v.findRecord(ctx)
		}
	}
	if r == "" || err != nil {
		return false, err
	}
	return true, v.skip(r)
}

// skip reports that r rules out running the job, and returns the error for the exit status.
func (v *invocation) skip(r record) error {
	v.outcome.Outcome, v.outcome.Holder = "skipped", string(r)
	if !r.failed() {
		v.notice("the job is already done", "lock", v.name, "by", r)
		return nil
	}
	v.outcome.RecordedFailure = true
	const text = "the job has failed before, and is skipped until its record is removed with redlock unlock"
	if v.keepFailed && v.period == nil { // -keep with -keep-failed is documented to exit 0
		v.log.Warn(text, "lock", v.name, "by", r, "record", v.recordName())
		return nil
	}
	return exit.Errorf(exit.RecordedFailure, "%s %q: %s", text, v.recordName(), r)
}

func (v *invocation) findRecord(ctx context.Context) (record, error) {
	if !v.hasRecords() {
		return "", nil
	}
	if r, err := v.readRecord(ctx, v.recordName()); r != "" || err != nil || v.period == nil {
		return r, err
	}
	return v.adoptKeepRecord(ctx)
}

// adoptKeepRecord returns the record of a run with only -keep that ended in this period, so
// that switching to -period does not repeat that run. It copies the record, which may expire
// before the period ends.
func (v *invocation) adoptKeepRecord(ctx context.Context) (record, error) {
	r, err := v.readRecord(ctx, v.keepRecordName())
	if r == "" || strings.Contains(string(r), periodTag) || v.calendar.At(r.ended()).ID != v.period.ID {
		return "", err
	}
	v.log.Warn("counting a run with -keep for this period, because it ended in it", "lock", v.name, "period", v.period.ID, "by", r)
	if v.lock == nil {
		return r, nil
	}
	return r, v.writeRecord(v.recordName(), r, v.retention())
}

// readRecord accepts a copy on any one node, so that a record survives the loss of the others.
func (v *invocation) readRecord(ctx context.Context, name string) (record, error) {
	found, err := v.look(ctx, name)
	for _, h := range found {
		if r, ok := strings.CutPrefix(h.Owner, stored.RecordPrefix); ok {
			return record(r), nil
		}
	}
	return "", err
}

func (v *invocation) look(ctx context.Context, name string) ([]redlock.Holding, error) {
	found, err := v.records.Look(ctx, name)
	if err != nil {
		return nil, err
	}
	return found.Holdings, nil
}

// record stores the result of a job that started at began.
func (v *invocation) record(began time.Time, failed bool) error {
	r, keepFor := v.newRecord(failed), v.keep-time.Since(began)
	if v.period == nil {
		if v.keep > 0 && keepFor <= 0 {
			v.log.Warn("the job ran longer than -keep, so the next host runs it again", "lock", v.name, "keep", v.keep)
		}
		return v.writeRecord(v.keepRecordName(), r, keepFor)
	}
	if err := v.writeRecord(v.recordName(), r, v.retention()); err != nil {
		return err
	}
	// Hosts that use only -keep read this record. It must not suppress their next period.
	keepFor = min(keepFor, time.Until(v.period.End)-v.skew)
	if err := v.writeRecord(v.keepRecordName(), r, keepFor); !errors.Is(err, redlock.ErrHeld) {
		return err
	}
	return nil
}

// minRecordTTL is just above the shortest TTL that the library accepts.
const minRecordTTL = 10 * time.Millisecond

// writeRecord retries through an outage for as long as the job's lock is valid,
// because a missing record repeats the job.
func (v *invocation) writeRecord(name string, r record, ttl time.Duration) error {
	if ttl < minRecordTTL {
		return nil
	}
	now := time.Now()
	_, err := v.records.Acquire(context.Background(), name, ttl, func(o *redlock.Options) {
		o.Owner = stored.RecordPrefix + string(r)
		o.StopMargin, o.SkipHeld, o.LossGuard = time.Millisecond, true, 0
		o.WaitLimit = min(ttl, max(v.lock.Remaining(), v.masters.ConnectTimeout()))
	})
	if time.Since(now) >= ttl {
		return nil // the record would have expired by now
	}
	return err
}
