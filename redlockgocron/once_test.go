package redlockgocron_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlocktest"
)

// Three schedulers run one task at a time. A slow job delays a quick job in their queues.
func TestOnceRunsEveryPeriodOnceHoweverLongTheQueueDelaysIt(t *testing.T) {
	const every, periods = 4 * time.Second, 10
	for name, slow := range map[string]func(period int) time.Duration{
		"most of each period":   func(int) time.Duration { return 3 * time.Second },
		"to the end of periods": func(period int) time.Duration { return time.Duration(period%2) * 3800 * time.Millisecond },
		"several periods":       func(period int) time.Duration { return map[int]time.Duration{2: 14 * time.Second}[period] },
	} {
		for faultName, fault := range nodeFaults {
			t.Run(name+"/"+faultName, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFleet(t)
					fault(f.nodes[0])
					counts := map[string][]int{"slow": make([]int, periods), "quick": make([]int, periods)}
					work := func(_ context.Context, p once.Period, lock *redlock.Lock) error {
						n := int(p.Start.Sub(f.epoch) / every)
						if n < 0 || n >= periods {
							return nil
						}
						time.Sleep(map[string]time.Duration{"slow": slow(n), "quick": 50 * time.Millisecond}[lock.Name()])
						f.mu.Lock()
						defer f.mu.Unlock()
						counts[lock.Name()][n]++
						return nil
					}
					for range 3 {
						f.scheduleOnce(every, work, "slow", "quick")
					}
					f.sleepUntil(3*periods*every - time.Second)
					f.mu.Lock()
					defer f.mu.Unlock()
					for job, got := range counts {
						assert.Equal(t, slices.Repeat([]int{1}, periods), got, job)
					}
				})
			})
		}
	}
}

// scheduleOnce starts a scheduler that queues the named jobs in order.
func (f *fleet) scheduleOnce(every time.Duration, work once.Func, names ...string) {
	client := redlocktest.NewClient(f.t, f.nodes, nil)
	scheduler, err := gocron.NewScheduler(gocron.WithLimitConcurrentJobs(1, gocron.LimitModeWait))
	require.NoError(f.t, err)
	f.t.Cleanup(func() { assert.NoError(f.t, scheduler.Shutdown()) })
	for i, name := range names {
		job, err := once.New(client, name, once.Length(every), &once.Options{CatchUp: 5 * every})
		require.NoError(f.t, err)
		task := gocron.NewTask(func(ctx context.Context) error { return job.Do(ctx, work) })
		start := gocron.WithStartDateTime(f.epoch.Add(time.Duration(i) * time.Millisecond))
		_, err = scheduler.NewJob(gocron.DurationJob(every), task, gocron.WithStartAt(start))
		require.NoError(f.t, err)
	}
	scheduler.Start()
}
