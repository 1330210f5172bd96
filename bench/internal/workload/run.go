// Package workload runs a [Spec] through the real client, in simulated or real time,
// and measures its traffic.
package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock"
)

const (
	nodeTimeout    = time.Second      // long, because one timeout would change the counts
	cleanupTimeout = 10 * time.Second // limits each Shutdown, and the deletion of the keys
)

// A Result is the traffic of a run, summed over all nodes.
type Result struct {
	Traffic
	Setup      Traffic        // the part of Traffic that opened each client's first connections
	Contenders Traffic        // the contenders' part of Traffic, without Setup
	Commands   map[string]int // received, by upper-case name
	Executed   int            // includes other clients' commands; 0 if a server did not report it
	Lag        time.Duration  // the longest delay of a job's start or end
}

// Logins returns the number of login commands other than HELLO.
func (r Result) Logins() (n int) {
	for _, name := range loginCommands {
		n += r.Commands[name]
	}
	return n
}

// Watch returns the number of commands that make the nodes report a change to a held key.
func (r Result) Watch() int { return r.Commands["GET"] + r.Commands[TrackingCommand] }

// Run runs w on the servers, with keys that start with prefix. It deletes those keys even if it
// fails or ctx ends; the error wraps [ErrCleanup] if keys may remain.
func Run(ctx context.Context, w Spec, servers []*redis.Options, prefix string) (Result, error) {
	o := newObserver(servers)
	defer o.close()
	// Check that keys can be deleted before creating any. Use only one key, because a server that
	// needs a password replies to a long command with a protocol error.
	if err := o.deleteKeys(ctx, prefix+lockName(0)); err != nil {
		if strings.Contains(err.Error(), "NOAUTH") {
			return Result{}, fmt.Errorf("a server needs a password; use redis://:PASSWORD@host:6379 in -urls:\n%w", err)
		}
		return Result{}, fmt.Errorf("testing the servers; check their URLs and permissions:\n%w", err)
	}
	r := runner{Spec: w, servers: servers, prefix: prefix, meter: newMeter(), lags: make([]time.Duration, w.Jobs)}
	before, counted := o.executed(ctx)
	err := r.run(ctx)
	if errors.Is(err, redlock.ErrLost) {
		err = fmt.Errorf("%w; a server failed, or delays need a longer -ttl", err)
	}
	result := r.meter.read()
	result.Lag = slices.Max(r.lags)
	if after, ok := o.executed(ctx); ok && counted {
		result.Executed = max(after-before, 0) // the counters may have been reset
	}
	if failed := o.deleteKeys(context.WithoutCancel(ctx), keys(w.Workload, prefix)...); failed != nil {
		if errors.As(failed, new(net.Error)) || errors.Is(failed, io.EOF) {
			err = errors.Join(errors.New("a server became unreachable during the run, so the counts are not reported"), err)
		}
		err = errors.Join(err, fmt.Errorf("%w; delete %s* from these servers:\n%w", ErrCleanup, prefix, failed))
	}
	return result, err
}

func lockName(job int) string { return fmt.Sprintf("job-%04d", job) }

type runner struct {
	Spec
	servers []*redis.Options
	prefix  string
	meter   *meter
	began   time.Time
	lags    []time.Duration   // by job
	clients []*redlock.Client // by host; empty if clients are short-lived
}

// run opens one long-lived client per host, recursively, and then runs the jobs.
func (r *runner) run(ctx context.Context) error {
	if r.ShortLived || len(r.clients) > r.OtherHosts() {
		return r.runJobs(ctx)
	}
	return r.withClient(len(r.clients), func(client *redlock.Client) error {
		r.clients = append(r.clients, client)
		return r.run(ctx)
	})
}

// withClient calls the function with the host's client, or with a temporary client if the host has
// none. Host 0 holds the locks, and the other hosts contend for them.
func (r *runner) withClient(host int, use func(*redlock.Client) error) error {
	if host < len(r.clients) {
		return use(r.clients[host])
	}
	var nodes []*redis.Options
	for _, server := range r.servers {
		nodes = append(nodes, r.meter.wrap(server, host > 0))
	}
	client, err := redlock.New(nodes, &redlock.Options{
		NodeTimeout: nodeTimeout, KeyPrefix: r.prefix, Fencing: r.Fencing, StopMargin: r.StopMargin, LossGuard: r.LossGuard,
	})
	if err != nil {
		return err
	}
	err = use(client)
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	return cmp.Or(err, client.Shutdown(ctx))
}

func (r *runner) runJobs(ctx context.Context) error {
	r.began = time.Now()
	group, running := errgroup.WithContext(ctx)
	for host := range 1 + r.OtherHosts() {
		group.Go(func() error { return r.ping(running, host) })
		for job := range r.PerPeriod {
			group.Go(func() error { return r.tick(running, host, lockName(job)) })
		}
	}

	if r.Tick == 0 {
		r.startLocks(running, group)
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

// startLocks starts each job as a plain lock, with its contenders, when the job is due.
func (r *runner) startLocks(ctx context.Context, group *errgroup.Group) {
	for i := 0; i < r.Jobs && r.sleepUntil(ctx, r.Job(i).Start) == nil; i++ {
		held := make(chan struct{})
		group.Go(func() error { return r.hold(ctx, i, held) })
		for host := 1; r.Job(i).Contended && host <= r.OtherHosts(); host++ {
			group.Go(func() error { return r.contend(ctx, host, i, held) })
		}
	}
}

// hold runs job i, and closes the channel when it has acquired the lock.
func (r *runner) hold(ctx context.Context, i int, held chan<- struct{}) error {
	job := r.Job(i)
	return r.withClient(0, func(client *redlock.Client) error {
		return client.TryDo(ctx, lockName(i), r.TTL, func(ctx context.Context, _ *redlock.Lock) error {
			close(held)
			startLag := time.Since(r.began) - job.Start
			err := r.sleepUntil(ctx, job.End)
			r.lags[i] = max(startLag, time.Since(r.began)-job.End)
			return err
		})
	})
}

// contend runs another host's attempt at job i. It waits until the channel "held" is closed, so
// that it cannot acquire the lock before the intended holder.
func (r *runner) contend(ctx context.Context, host, i int, held <-chan struct{}) error {
	select {
	case <-held:
	case <-ctx.Done():
	}
	if err := r.sleepUntil(ctx, r.Job(i).Arrival); err != nil {
		return err
	}
	return r.withClient(host, func(client *redlock.Client) error {
		do := client.TryDo
		if r.Wait {
			do = client.Do
		}
		err := do(ctx, lockName(i), r.TTL, func(context.Context, *redlock.Lock) error {
			// Let time pass, or simulated waiters would propose the same time-based fencing token.
			time.Sleep(time.Microsecond)
			return nil
		})
		if !r.Wait && errors.Is(err, redlock.ErrHeld) {
			return nil
		}
		return err
	})
}

// sleepUntil waits until the given time since the start of the run, or until ctx is done.
func (r *runner) sleepUntil(ctx context.Context, at time.Duration) error {
	if d := at - time.Since(r.began); d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
