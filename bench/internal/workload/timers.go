package workload

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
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
	job, err := r.newJob(client, name)
	if err != nil {
		return err
	}

	work := func(ctx context.Context, _ once.Period, _ *redlock.Lock) error { return r.sleepUntil(ctx, end) }
	if r.Wait {
		return job.Do(ctx, work)
	}
	if err := job.Do(ctx, work, redlock.WaitAtMost(0)); !errors.Is(err, redlock.ErrHeld) {
		return err
	}
	return nil
}

// newJob returns a job whose first period starts with the run.
func (r *runner) newJob(client *redlock.Client, name string) (*once.Job, error) {
	unshifted, err := once.New(client, name, once.Length(r.Period), &once.Options{TTL: r.TTL})
	if err != nil {
		return nil, err
	}

	offset := r.began.Sub(unshifted.PeriodAt(r.began).Start).Truncate(time.Second)
	return once.New(client, name, once.Length(r.Period), &once.Options{TTL: r.TTL, Offset: offset})
}
