//go:build unix

package fleettest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/jobs/period"
	"github.com/quorumlock/redlock/once"
)

// A Daily is a fleet of three nodes on which package once runs daily jobs. The current period began
// 12 to 13 hours ago, so no test crosses a period boundary.
type Daily struct {
	*Fleet
	Began    time.Time       // when the test began, in UTC
	Calendar period.Calendar // the default schedule of the jobs
}

// StartDaily returns a Daily whose nodes stop when the test ends.
func StartDaily(t *testing.T) *Daily {
	t.Helper()
	d := &Daily{Fleet: Start(t, 3), Began: time.Now().UTC()}
	d.Calendar = d.CalendarIn(time.UTC)
	return d
}

// CalendarIn returns a daily schedule whose current period began about 12 hours ago in the zone.
func (d *Daily) CalendarIn(zone *time.Location) period.Calendar {
	offset := time.Duration(d.Began.In(zone).Hour()-12) * time.Hour
	return period.Calendar{Length: period.Day, Zone: zone, Offset: offset}
}

// ID returns the ID of the period that is the given number of days after the current period.
func (d *Daily) ID(days int) string { return d.Began.AddDate(0, 0, days).Format(time.DateOnly) }

// Schedule returns the command's flags that describe d.Calendar.
func (d *Daily) Schedule() string { return fmt.Sprintf("-period day -offset %v", d.Calendar.Offset) }

// A Call describes how one host calls a job. Only Job is required.
type Call struct {
	Job         string
	Owner       string
	For         string          // the period, as for [once.Job.DoFor]; by default, the current period
	Calendar    period.Calendar // by default, that of the Daily
	MaxAttempts int
}

// Try calls a job that succeeds, and reports whether the job ran.
func (d *Daily) Try(c Call) (ran bool) {
	d.t.Helper()
	err := d.runToEnd(c, func(context.Context, once.Period, *redlock.Lock) error {
		ran = true
		return nil
	})
	require.NoError(d.t, err)
	return ran
}

// Succeed runs a job that succeeds.
func (d *Daily) Succeed(c Call) {
	d.t.Helper()
	require.True(d.t, d.Try(c), "the job %q did not run", c.Job)
}

// Fail runs a job that fails.
func (d *Daily) Fail(c Call) {
	d.t.Helper()
	failure := errors.New("the job fails")
	err := d.runToEnd(c, func(context.Context, once.Period, *redlock.Lock) error { return failure })
	require.ErrorIs(d.t, err, failure)
}

// StartJob starts a job that runs until the test ends, and waits until every node has its lock.
func (d *Daily) StartJob(c Call) {
	d.t.Helper()
	d.startJob(d.open(c.Owner), c)
}

// Crash disconnects a host while it runs a job, and then expires the job's lock.
func (d *Daily) Crash(c Call) {
	d.t.Helper()
	client := d.open(c.Owner)
	d.startJob(client, c)
	require.NoError(d.t, client.Close()) // unlike Shutdown, Close releases nothing
	for _, n := range d.Nodes {
		n.Delete(d.Prefix + c.Job)
	}
}

// Health returns the verdict of package once on a job.
func (d *Daily) Health(c Call, within time.Duration) once.Health {
	d.t.Helper()
	client := d.open(c.Owner)
	defer client.Close()
	health, err := d.newJob(client, c).Health(d.t.Context(), within)
	require.NoError(d.t, err)
	return health
}

// runToEnd returns the result of the call, after the lock has been released on every node.
func (d *Daily) runToEnd(c Call, fn once.Func) error {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), timeout)
	defer cancel()
	client := d.open(c.Owner)
	result := c.do(ctx, d.newJob(client, c), fn)
	require.NoError(d.t, client.Shutdown(ctx))
	return result
}

func (d *Daily) startJob(client *redlock.Client, c Call) {
	d.t.Helper()
	job := d.newJob(client, c)
	started := make(chan struct{})
	ended := make(chan struct{})
	var result error // set before ended is closed
	go func() {
		defer close(ended)
		result = c.do(d.t.Context(), job, func(context.Context, once.Period, *redlock.Lock) error {
			close(started)
			<-d.t.Context().Done() // the job's own context already ends in Crash
			return d.t.Context().Err()
		})
	}()
	d.t.Cleanup(func() {
		_ = client.Close() // otherwise the call would retry its writes to stopped nodes
		<-ended
	})

	select {
	case <-started:
	case <-ended:
		require.FailNow(d.t, "the job did not start", "%q: %v", c.Job, result)
	case <-time.After(timeout):
		require.FailNow(d.t, "the job did not start in time", c.Job)
	}
	isLockedEverywhere := func() bool { return !slices.Contains(d.Values(d.Prefix+c.Job), "") }
	require.Eventually(d.t, isLockedEverywhere, timeout, time.Millisecond)
}

func (d *Daily) newJob(client *redlock.Client, c Call) *once.Job {
	d.t.Helper()
	calendar := cmp.Or(c.Calendar, d.Calendar)
	job, err := once.New(client, c.Job, once.Length(calendar.Length), &once.Options{
		Zone:        calendar.Zone,
		Offset:      calendar.Offset,
		Since:       calendar.Since,
		MaxAttempts: c.MaxAttempts,
		TTL:         time.Hour,
	})
	require.NoError(d.t, err)
	return job
}

func (c Call) do(ctx context.Context, job *once.Job, fn once.Func) error {
	if c.For == "" {
		return job.Do(ctx, fn)
	}
	return job.DoFor(ctx, c.For, fn)
}

// AwaitNextMillisecond makes the next attempt start later than all earlier attempts. A job's
// schedule is that of its latest attempt, and attempts store their start in milliseconds.
func (d *Daily) AwaitNextMillisecond() {
	d.t.Helper()
	now := time.Now().UnixMilli()
	require.Eventually(d.t, func() bool { return time.Now().UnixMilli() > now }, timeout, time.Millisecond)
}
