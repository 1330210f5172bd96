package redlockgocron_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/redlocktest"
)

const (
	period  = time.Minute
	minHold = period / 2
	ttl     = 10 * time.Second
)

// offsets are the delays of three schedulers' timers. They are below ttl/2.
var offsets = []time.Duration{0, time.Second, 4 * time.Second}

// A fleet is a set of gocron schedulers in a synctest bubble that share three nodes and a job.
type fleet struct {
	t     *testing.T
	nodes []*redlocktest.Node
	epoch time.Time     // the start of period 0
	work  time.Duration // how long the job takes

	mu      sync.Mutex
	runs    []run
	running int
}

// A run is one start of the job.
type run struct {
	scheduler int
	at        time.Duration // since the epoch
}

func newFleet(t *testing.T) *fleet {
	return &fleet{t: t, nodes: redlocktest.Nodes(3), epoch: time.Now().Add(period)}
}

// schedule starts a scheduler that runs task at offset into each period.
func (f *fleet) schedule(offset time.Duration, task func(context.Context), opts ...gocron.SchedulerOption) gocron.Scheduler {
	scheduler, err := gocron.NewScheduler(opts...)
	require.NoError(f.t, err)
	f.t.Cleanup(func() { assert.NoError(f.t, scheduler.Shutdown()) })
	_, err = scheduler.NewJob(gocron.DurationJob(period), gocron.NewTask(task),
		gocron.WithName("job"), gocron.WithStartAt(gocron.WithStartDateTime(f.epoch.Add(offset))))
	require.NoError(f.t, err)
	scheduler.Start()
	return scheduler
}

// job returns a scheduler's task, which records its runs and fails the test if they overlap.
// It must return when ctx ends: before v2.22, gocron's Shutdown spins, which stops fake time.
func (f *fleet) job(scheduler int) func(context.Context) {
	return func(ctx context.Context) {
		f.mu.Lock()
		f.runs = append(f.runs, run{scheduler, time.Since(f.epoch)})
		f.running++
		assert.Equal(f.t, 1, f.running, "runs overlap: %v", f.runs)
		f.mu.Unlock()
		if f.work > 0 {
			select {
			case <-time.After(f.work):
			case <-ctx.Done():
			}
		}
		f.mu.Lock()
		f.running--
		f.mu.Unlock()
	}
}

// sleepUntil sleeps until d after the epoch.
func (f *fleet) sleepUntil(d time.Duration) { time.Sleep(time.Until(f.epoch.Add(d))) }

// runsIn waits until the first periods are nearly over, and returns their runs.
func (f *fleet) runsIn(periods int) []run {
	f.sleepUntil(time.Duration(periods)*period - time.Millisecond)
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.runs
}

// counts is like runsIn, but returns the number of runs in each period.
func (f *fleet) counts(periods int) []int {
	counts := make([]int, periods)
	for _, r := range f.runsIn(periods) {
		counts[r.at/period]++
	}
	return counts
}

// nodeFaults are the faults of one node, which must not change any count.
var nodeFaults = map[string]func(*redlocktest.Node){
	"healthy":         func(*redlocktest.Node) {},
	"one node killed": (*redlocktest.Node).Down,
	"one node hung":   (*redlocktest.Node).Hang,
}
