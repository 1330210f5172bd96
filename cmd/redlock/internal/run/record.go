//go:build unix

package run

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/job"
)

// The record that a job is done is a lock beside the job's own, which nobody releases. Only
// the holder of the job's lock reads or writes it.
const (
	recordSuffix = "#done"   // of its name
	recordOwner  = "done "   // begins its owner
	recordFailed = " failed" // ends the owner of a job that has failed
)

// isDone reports whether any master has the record, which is written after the job's end alone: a
// minority that was restarted without its data does not matter.
func (k *keeper) isDone(ctx context.Context) (bool, error) {
	if k.keep == 0 {
		return false, nil
	}
	found, err := k.client.Look(ctx, k.name+recordSuffix)
	if err != nil {
		return false, err
	}
	for _, h := range found.Holdings {
		if by, ok := strings.CutPrefix(h.Owner, recordOwner); ok {
			k.outcome.Outcome, k.outcome.Holder = "skipped", by
			what := "the job is done already"
			if strings.HasSuffix(by, recordFailed) {
				what = "the job has failed, and is not run again while there is a record of that"
			}
			k.say(what, "lock", k.name, "by", by)
			return true, nil
		}
	}
	return false, nil
}

// record writes that the job, which began at a time on the clock of job.Now, is over.
func (k *keeper) record(began time.Duration, failed bool) error {
	left := k.keep - (job.Now() - began)
	if k.keep == 0 || left <= 0 {
		return nil
	}
	_, err := k.client.TryAcquire(context.Background(), k.name+recordSuffix, left, func(o *redlock.Options) {
		o.Owner, o.StopMargin = k.doneBy(failed), time.Millisecond
	})
	if err != nil {
		return exit.Errorf(exit.NotRecorded, "the job has succeeded, but may run again before its time, since there is no record of that: %w", err)
	}
	return nil
}

// doneBy returns the owner of a record, which says who has done the job and when, and whether it
// has failed.
func (k *keeper) doneBy(failed bool) string {
	by := k.masters.Owner
	if by == "" {
		host, _ := os.Hostname()
		by = fmt.Sprintf("%s:%d", host, os.Getpid())
	}
	at := time.Now().UTC().Format(" 2006-01-02T15:04:05Z")
	if failed {
		at += recordFailed
	}
	return recordOwner + by[:min(len(by), redlock.MaxOwner-len(recordOwner+at))] + at
}
