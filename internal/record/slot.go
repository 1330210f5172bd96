package record

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/period"
	"github.com/quorumlock/redlock/internal/token"
)

// ErrRanTwice means that a job has ended, and that the nodes have the record of another run.
var ErrRanTwice = errors.New("the job ran twice")

// A Slot is where the nodes store the record of one job and period.
type Slot struct {
	Store  Store
	Name   string        // of the record
	Job    string        // the name of the job's lock
	Period period.Period // zero for a run with only -keep
	Length period.Length // of Period
	TTL    time.Duration // of a new record
}

// Keep returns the slot of the job's -keep record.
func (s Slot) Keep(ttl time.Duration) Slot {
	s.Name, s.TTL = Name(s.Job, ""), ttl
	return s
}

// Find returns the record, and restores its missing copies. It also adopts the -keep record of a
// run that ended in the period, so that switching to periods does not repeat that run.
func (s Slot) Find(ctx context.Context) (r Record, adopted bool, err error) {
	own, err := Read(ctx, s.Store, s.Name)
	own.Repair(ctx, s.Store)
	if own.Record != "" || err != nil || s.Period.ID == "" {
		return own.Record, false, err
	}
	kept, err := Read(ctx, s.Store, Name(s.Job, ""))
	if !kept.Record.countsFor(s.Period) {
		return "", false, err
	}
	// The -keep record may expire before the period ends. All hosts derive the same value from it.
	owner, ended := kept.Record.cutEnd()
	_ = s.Write(ctx, token.Value(kept.value.Token()+"/"+s.text(owner, ended, kept.Record.Failed()))) // the next reader tries again
	return kept.Record, true, nil
}

// NewValue returns the stored form of the record of a run that has just ended.
func (s Slot) NewValue(owner string, failed bool) token.Value {
	return token.New(s.text(owner, time.Now(), failed))
}

func (s Slot) text(owner string, ended time.Time, failed bool) string {
	suffix := termsPrefix + ended.Add(s.TTL).UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
	if s.Period.ID != "" {
		suffix += " " + s.Length.String()
	}
	suffix += "]" + tag(s.Period.ID) + " " + ended.UTC().Format(time.RFC3339)
	if failed {
		suffix += failedSuffix
	}
	return ownerPrefix + shorten(owner, len(ownerPrefix+suffix)) + suffix
}

// Write stores a result of NewValue on a quorum, and can be retried. The error is that of
// [Store.Put], or wraps [ErrRanTwice].
func (s Slot) Write(ctx context.Context, value token.Value) error {
	_, expiry := in(value).cutExpiry()
	entry := lockkey.Entry{Value: value, TTL: time.Until(expiry)}
	if entry.TTL < time.Millisecond {
		return nil // the record would have expired by now
	}
	replies, err := s.Store.Put(ctx, s.Name, entry)
	others := Judge(s.Name, replies, time.Now())
	if others.Record != "" {
		return fmt.Errorf("%w: another run is recorded in %q: %s", ErrRanTwice, s.Name, others.Record)
	}
	if entry.Old = others.expired; entry.Old != "" {
		if _, swapErr := s.Store.Put(ctx, s.Name, entry); swapErr == nil {
			return nil
		}
	}
	return err
}
