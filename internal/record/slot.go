package record

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorumlock/redlock"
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

// Read returns the record, and restores its missing copies.
func (s Slot) Read(ctx context.Context) (Record, error) {
	copies, err := Read(ctx, s.Store, s.Name)
	copies.Repair(ctx, s.Store)
	return copies.Record, err
}

// Adopt returns the -keep record of a run that ended in the period, so that switching to periods
// does not repeat that run. The -keep record may expire before the period ends, so the holder of the
// job's lock also writes it as the period's record.
func (s Slot) Adopt(ctx context.Context, holdsLock bool) (Record, error) {
	kept, err := Read(ctx, s.Store, Name(s.Job, ""))
	if !kept.Record.countsFor(s.Period) {
		return "", err
	}
	if owner, ended := kept.Record.cutEnd(); holdsLock {
		_ = s.Write(ctx, token.New(s.text(owner, ended, kept.Record.Failed()))) // the next holder tries again
	}
	return kept.Record, nil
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

// Write stores a result of NewValue on a quorum, and can be retried. If a node has the record of
// another run, the error wraps [ErrRanTwice], and during an outage also ErrNoQuorum. Otherwise it is
// the error of [Store.Put].
func (s Slot) Write(ctx context.Context, value token.Value) error {
	_, expiry := in(value).cutExpiry()
	entry := lockkey.Entry{Value: value, Expiry: expiry}
	replies, err := s.Store.Put(ctx, s.Name, entry)
	other := Judge(s.Name, replies, time.Now())
	if entry.Old = other.expired; entry.Old != "" {
		if _, swapErr := s.Store.Put(ctx, s.Name, entry); swapErr == nil {
			err = nil
		}
	}
	// A failure that a quorum outvotes is left over from an unlock that missed a node.
	if other.Record == "" || other.Record.Failed() && err == nil {
		return err
	}
	twice := fmt.Errorf("%w: another run is recorded in %q: %s", ErrRanTwice, s.Name, other.Record)
	if errors.Is(err, redlock.ErrNoQuorum) {
		return errors.Join(twice, err)
	}
	return twice
}
