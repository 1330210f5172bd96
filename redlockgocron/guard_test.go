package redlockgocron_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockgocron"
	"github.com/quorumlock/redlock/redlocktest"
)

// guard is the LossGuard, and the TTL of guarded Lockers. It is twice their wait limit.
const guard = 30 * time.Second

// startGuardedLockers is like startLockers with the loss guard. It also counts the errors, other
// than ErrHeld, that AfterLockError receives.
func (f *fleet) startGuardedLockers(offsets ...time.Duration) ([]gocron.Scheduler, *atomic.Int32) {
	var schedulers []gocron.Scheduler
	var failures atomic.Int32
	listen := gocron.WithGlobalJobOptions(gocron.WithEventListeners(gocron.AfterLockError(func(_ uuid.UUID, _ string, err error) {
		if !errors.Is(err, redlock.ErrHeld) {
			failures.Add(1)
		}
	})))
	for i, offset := range offsets {
		locker, err := redlockgocron.NewLocker(redlocktest.NewClient(f.t, f.nodes, &redlock.Options{LossGuard: guard}), guard, minHold)
		require.NoError(f.t, err)
		schedulers = append(schedulers, f.schedule(offset, f.job(i), gocron.WithDistributedLocker(locker), listen))
	}
	return schedulers, &failures
}

func TestGuardedLockerRunsAJobOncePerPeriodAndLateWhileANodeIsDown(t *testing.T) {
	for name, fault := range nodeFaults {
		for _, offsets := range [][]time.Duration{{0, time.Second, 14 * time.Second}, {0, 0, 0}} {
			t.Run(fmt.Sprint(name, offsets), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFleet(t)
					_, failures := f.startGuardedLockers(offsets...)
					fault(f.nodes[0])
					f.sleepUntil(10*period + 2*time.Second) // during a delay
					f.nodes[0].Up()
					require.Equal(t, slices.Repeat([]int{1}, 12), f.counts(12))
					for i, r := range f.runsIn(12) {
						assert.Equal(t, name != "healthy" && i < 10, r.at%period > guard, "run at %v", r.at)
					}
					assert.Zero(t, failures.Load())
				})
			})
		}
	}
}

func TestADelayedRunTakesPlaceOrReportsAnError(t *testing.T) {
	flush := func(f *fleet, _ gocron.Scheduler) { f.nodes[1].Forget() }
	for name, test := range map[string]struct {
		at    time.Duration
		event func(*fleet, gocron.Scheduler)
		runs  int
	}{
		"a flush within the wait limit": {time.Second / 2, flush, 1},
		"a flush after the wait limit":  {20 * time.Second, flush, 0},
		"the scheduler stops":           {20 * time.Second, func(f *fleet, s gocron.Scheduler) { assert.NoError(f.t, s.StopJobs()) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t)
				f.nodes[0].Down()
				schedulers, failures := f.startGuardedLockers(offsets...)
				f.sleepUntil(test.at)
				test.event(f, schedulers[0])
				assert.Equal(t, []int{test.runs, 1}, f.counts(2))
				assert.EqualValues(t, 1-test.runs, failures.Load())
			})
		})
	}
}

func TestADelayedRunThatOutlastsItsPeriodSkipsTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.work = 40 * time.Second
		f.nodes[0].Down()
		f.startGuardedLockers(offsets...)
		assert.Equal(t, []int{1, 0, 1, 0}, f.counts(4))
	})
}

func TestGuardedElectorMissesOnlyThePeriodsThatBeginDuringADelay(t *testing.T) {
	const early, late = guard + time.Second, guard / 2 // before a period
	for name, test := range map[string]struct {
		start, resign time.Duration
		want          []int
	}{
		"both elections end in time": {-early, 2*period - early, []int{1, 1, 1, 1}},
		"late first election":        {-late, 2*period - early, []int{0, 1, 1, 1}},
		"late change of leader":      {-early, 2*period - late, []int{1, 1, 0, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t)
				f.nodes[0].Down()
				f.sleepUntil(test.start)
				var delays atomic.Int32
				trace := &redlock.Trace{Delayed: func(context.Context, redlock.DelayedInfo) { delays.Add(1) }}
				var all []*candidate
				for i, offset := range offsets {
					all = append(all, f.campaign(&redlock.Options{LossGuard: guard, WaitLimit: time.Second, Trace: trace}))
					f.schedule(offset, f.job(i), gocron.WithDistributedElector(all[i]))
				}
				f.sleepUntil(test.resign)
				require.True(t, all[0].leads())
				all[0].resign()
				assert.Equal(t, test.want, f.counts(4))
				assert.EqualValues(t, 2, delays.Load())
			})
		})
	}
}
