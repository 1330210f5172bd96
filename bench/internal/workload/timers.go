package workload

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/jobs/jobrun"
	"github.com/quorumlock/redlock/internal/jobs/period"
	"github.com/quorumlock/redlock/once"
)

// ping makes a host's calls of Client.Ping.
func (r *runner) ping(ctx context.Context, host int) error {
	// Without a lag, simulated hosts would propose the same time-based fencing token.
	lag := time.Duration(host) * time.Microsecond
	for call := range r.pings() {
		if err := r.sleepUntil(ctx, r.pingTime(call)+lag); err != nil {
			return err
		}
		if err := r.clients[host].Ping(ctx); err != nil {
			return err
		}
	}
	return nil
}

// tick makes a host's ticks for the named job, in all periods.
func (r *runner) tick(ctx context.Context, host int, name string) error {
	ticks := slices.Concat(r.ticks(contender))
	if host == 0 {
		ticks = slices.Concat(r.ticks(holder))
	}

	for start := time.Duration(0); start < r.span(); start += r.Period {
		for _, at := range ticks {
			if err := r.sleepUntil(ctx, start+at); err != nil {
				return err
			}

			err := r.withClient(host, func(client *redlock.Client) error {
				return r.doOnce(ctx, client, name, start+r.Job(0).End)
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// doOnce makes one tick. If the tick runs the job, the job lasts until end.
func (r *runner) doOnce(ctx context.Context, client *redlock.Client, name string, end time.Duration) error {
	tick := r.callJob
	if r.ShortLived {
		tick = r.runCommand
	}

	err := tick(ctx, client, name, func(ctx context.Context, _ *redlock.Lock) error { return r.sleepUntil(ctx, end) })
	if !r.Wait && errors.Is(err, redlock.ErrHeld) {
		return nil
	}
	return err
}

// callJob makes the tick of a Go program.
func (r *runner) callJob(ctx context.Context, client *redlock.Client, name string, work jobrun.Func) error {
	job, err := once.New(client, name, once.Length(r.Period), &once.Options{TTL: r.TTL, Offset: r.calendar().Offset})
	if err != nil {
		return err
	}

	var options []redlock.CallOption
	if !r.Wait {
		options = append(options, redlock.WaitAtMost(0))
	}
	return job.Do(ctx, func(ctx context.Context, _ once.Period, lock *redlock.Lock) error { return work(ctx, lock) }, options...)
}

// runCommand makes the tick of "redlock once". It remembers no success, and so reads less than a once.Job.
func (r *runner) runCommand(ctx context.Context, client *redlock.Client, name string, work jobrun.Func) error {
	call, err := jobrun.NewCall(client, name, r.TTL)
	if err != nil {
		return err
	}
	if r.Wait {
		call.Wait = jobrun.Forever
	}

	calendar := r.calendar()
	o := call.Run(ctx, jobrun.NewTask(calendar, calendar.At(time.Now())), work)
	return errors.Join(o.Refusal, o.JobErr, o.Lost, o.RecordErr)
}

// calendar returns a schedule whose first period starts with the run.
func (r *runner) calendar() period.Calendar {
	c := period.Calendar{Length: period.Length(r.Period), Zone: time.UTC}
	c.Offset = r.began.Sub(c.At(r.began).Start).Truncate(time.Second)
	return c
}
