package scenario

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/wait"
)

const busyJobTTL = 10 * time.Second

// BusyJob is the scenario in which Do must keep a lock alive in a CPU-bound process.
var BusyJob = Scenario{
	Name:  "busy-job",
	Title: "Keeping a lock in a CPU-bound process, five healthy nodes",
	About: "With GOMAXPROCS=2, 64 goroutines spin while a Do job holds a lock with a TTL of 10 s. " +
		"The rounds run concurrently, each with its own client and lock. Spinning starts when all jobs have their locks.",
	Run: onProcesses(func(ctx context.Context, e *Env, f *fleet.Fleet) error {
		const spinners = 64
		length := fullOrQuick(e, time.Minute, 12*time.Second)
		clients := make([]*redlock.Client, e.Rounds)
		for i := range clients {
			client, err := redlock.New(fleet.Options(f.Addrs()), nil)
			if err != nil {
				return err
			}
			defer client.Close()
			clients[i] = client
		}
		e.Say("holding the locks for %v", length)
		jobs, err := runJobs(ctx, clients, length, func() func() { return load.Spin(spinners) })
		if err != nil {
			return err
		}
		params := []report.Param{report.P("spinning", spinners), report.P("job", length)}
		for _, j := range jobs {
			lost := 0.0
			if j.err != nil {
				lost = 1
				e.warn("job failed with %.300q", j.err)
			}
			e.table.add(report.Ours, params, "held for", report.Time, micros(j.held), nil)
			e.table.add(report.Ours, params, "locks lost", report.Number, lost, nil)
		}
		e.Add(e.table.totals("locks lost")...)
		return nil
	}),
}

type jobResult struct {
	held time.Duration
	err  error // returned by Do
}

// runJobs runs one job of the given length on each client. When all jobs have started, it calls
// disturb, which injects a fault or CPU load. It returns an error if a job could not acquire its
// lock.
func runJobs(ctx context.Context, clients []*redlock.Client, length time.Duration, disturb func() (stop func())) ([]jobResult, error) {
	results := make([]jobResult, len(clients))
	var started, finished sync.WaitGroup
	started.Add(len(clients))
	for i, client := range clients {
		finished.Go(func() {
			start := sync.OnceFunc(started.Done)
			defer start()
			results[i].err = client.Do(ctx, fmt.Sprint("job-", i), busyJobTTL, func(ctx context.Context, _ *redlock.Lock) error {
				start()
				started.Wait()
				began := time.Now()
				err := wait.For(ctx, length)
				results[i].held = time.Since(began)
				return err
			}, redlock.WaitAtMost(recoveryTimeout))
		})
	}
	started.Wait()
	stop := disturb()
	finished.Wait()
	stop()
	for _, r := range results {
		if !redlock.Ran(r.err) {
			return nil, r.err
		}
	}
	return results, ctx.Err()
}
