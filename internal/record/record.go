// Package record reads, writes and repairs the records with which package once and "redlock once"
// remember that a job has run. Released clients share them, so the format must stay compatible;
// see docs/storage.md.
//
// A record looks like a lock that nobody releases. Only the holder of the job's lock creates one,
// and only after the job has ended. Any client may copy it. Throughout the package, an empty period
// ID stands for a run with only the command's -keep flag.
package record

import (
	"strings"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/period"
	"github.com/quorumlock/redlock/internal/token"
)

const (
	ownerPrefix  = "done "
	failedSuffix = " failed"
	termsPrefix  = " [expires "
	tagPrefix    = " [period "
)

// A Record is "OWNER [expires TIME LENGTH] [period ID] TIME", followed by " failed" if the job
// failed. A run without a period has no LENGTH and no ID, and older clients write neither the expiry
// nor LENGTH. The empty Record means that there is none.
type Record string

// Parse returns the record in the owner of a stored value, if there is one.
func Parse(owner string) Record {
	if r, ok := strings.CutPrefix(owner, ownerPrefix); ok {
		return Record(r)
	}
	return ""
}

// in returns the record in a stored value, if there is one.
func in(value token.Value) Record { return Parse(token.Found{Value: value}.Label()) }

// Failed reports whether the job failed.
func (r Record) Failed() bool { return strings.HasSuffix(string(r), failedSuffix) }

// Expired reports whether the record contains an expiry that has passed. Its copies then count only
// if a quorum has them.
func (r Record) Expired(now time.Time) bool {
	_, expiry := r.cutExpiry()
	return !expiry.IsZero() && !now.Before(expiry)
}

// String returns the record without its expiry and length.
func (r Record) String() string {
	text, _ := r.cutExpiry()
	return text
}

// cutExpiry returns the result of String, and the expiry or the zero time.
func (r Record) cutExpiry() (text string, expiry time.Time) {
	i := strings.LastIndex(string(r), termsPrefix)
	if i < 0 {
		return string(r), time.Time{}
	}
	terms, rest, _ := strings.Cut(string(r[i+len(termsPrefix):]), "]")
	stamp, _, _ := strings.Cut(terms, " ")
	expiry, err := time.Parse(time.RFC3339, stamp)
	if err != nil { // the text is part of an older client's owner
		return string(r), time.Time{}
	}
	return string(r[:i]) + rest, expiry
}

// cutEnd returns the owner with its period tag, and when the job ended or the zero time.
func (r Record) cutEnd() (owner string, ended time.Time) {
	text := strings.TrimSuffix(r.String(), failedSuffix)
	i := strings.LastIndexByte(text, ' ')
	ended, _ = time.Parse(time.RFC3339, text[i+1:])
	return text[:max(i, 0)], ended
}

// countsFor reports whether r is the record of a run without a period that ended during p.
func (r Record) countsFor(p period.Period) bool {
	owner, ended := r.cutEnd()
	return PeriodOf(owner) == "" && !ended.Before(p.Start) && ended.Before(p.End)
}

// Name returns the name under which a job's record is stored.
func Name(job, periodID string) string {
	if periodID == "" {
		return job + "#done"
	}
	return job + "#done:" + periodID
}

// tag returns the suffix of an owner that tells other hosts which period the holder is running.
func tag(periodID string) string {
	if periodID == "" {
		return ""
	}
	return tagPrefix + periodID + "]"
}

// LockOwner returns the owner for the job's lock.
func LockOwner(owner, periodID string) string {
	return shorten(owner, len(tag(periodID))) + tag(periodID)
}

// PeriodOf returns the period ID in a result of LockOwner, or "".
func PeriodOf(owner string) string {
	i := strings.LastIndex(owner, tagPrefix)
	if i < 0 || !strings.HasSuffix(owner, "]") {
		return ""
	}
	return owner[i+len(tagPrefix) : len(owner)-1]
}

// shorten leaves room for n more bytes in owner.
func shorten(owner string, n int) string {
	return strings.ToValidUTF8(owner[:min(len(owner), redlock.MaxOwner-n)], "")
}

// Retention returns how long the record of a period lasts. Records outlive their period so that
// a backfill skips the periods that are done.
func Retention(length period.Length) time.Duration {
	const periods = 100
	return max(periods*min(length.Shortest(), redlock.MaxTTL/periods), time.Hour)
}
