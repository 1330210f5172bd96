package redlockgocron_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/redlockgocron"
	"github.com/quorumlock/redlock/redlocktest"
)

func (f *fleet) newLocker(minHold time.Duration, call ...redlock.CallOption) *redlockgocron.Locker {
	locker, err := redlockgocron.NewLocker(redlocktest.NewClient(f.t, f.nodes, nil), ttl, minHold, call...)
	require.NoError(f.t, err)
	return locker
}

// startLockers starts a scheduler with its own client and Locker for each offset.
func (f *fleet) startLockers(minHold time.Duration, offsets ...time.Duration) {
	for i, offset := range offsets {
		f.schedule(offset, f.job(i), gocron.WithDistributedLocker(f.newLocker(minHold)))
	}
}

func (f *fleet) setQuorum(fault func(*redlocktest.Node)) {
	fault(f.nodes[0])
	fault(f.nodes[1])
}

func TestLockerRunsAJobOncePerPeriod(t *testing.T) {
	for name, fault := range nodeFaults {
		for _, offsets := range [][]time.Duration{offsets, {0, 0, 0}} {
			t.Run(fmt.Sprint(name, offsets), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFleet(t)
					f.startLockers(minHold, offsets...)
					f.sleepUntil(2*period + time.Second/2) // between two schedulers' timers
					fault(f.nodes[0])
					assert.Equal(t, slices.Repeat([]int{1}, 100), f.counts(100))
				})
			})
		}
	}
}

func TestEverySchedulerRunsTheJobWithoutAMinimumHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.startLockers(time.Millisecond, offsets...)
		assert.Equal(t, []int{3, 3, 3}, f.counts(3))
	})
}

func TestMinHoldAboveThePeriodSkipsPeriods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.startLockers(period+minHold, offsets...)
		assert.Equal(t, []int{1, 0, 1, 0}, f.counts(4))
	})
}

func TestJobThatOutlastsTheTTLStaysExclusive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.work = 2*period + minHold
		f.startLockers(minHold, offsets...)
		assert.Equal(t, []int{1, 0, 0, 1, 0, 0}, f.counts(6))
	})
}

func TestLockerDoesNotSkipForAnAttemptThatIsRolledBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.startLockers(minHold, 0)
		f.sleepUntil(-time.Millisecond)
		f.setQuorum(func(n *redlocktest.Node) { n.Set("job", "contender", 20*time.Millisecond) })
		assert.Equal(t, []int{1}, f.counts(1))
	})
}

func TestWaitDuringAnOutageDoesNotRepeatARun(t *testing.T) {
	const work = 500 * time.Millisecond
	for name, test := range map[string]struct {
		from, to time.Duration
		want     []int
	}{
		"brief, before the run":           {-time.Second, 2 * time.Second, []int{1, 1}},
		"longer than every wait":          {-time.Second, ttl, []int{0, 1}},
		"brief, after the release":        {work + time.Millisecond, 2 * time.Second, []int{1, 1}},
		"until the unreleased key is old": {work / 2, ttl + time.Second, []int{1, 1}},
		"until the marker has expired":    {work + time.Millisecond, minHold + time.Second, []int{1, 1}},
	} {
		for kind, fault := range map[string]func(*redlocktest.Node){"down": (*redlocktest.Node).Down, "hung": (*redlocktest.Node).Hang} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFleet(t)
					f.work = work
					f.startLockers(minHold, offsets...)
					f.sleepUntil(test.from)
					f.setQuorum(fault)
					f.sleepUntil(test.to)
					f.setQuorum((*redlocktest.Node).Up)
					assert.Equal(t, test.want, f.counts(2))
				})
			})
		}
	}
}

func TestReleaseDuringAnOutageKeepsTheMinimumHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.work = time.Second
		f.startLockers(minHold, 0, 4*time.Second)
		f.sleepUntil(f.work / 2)
		f.setQuorum((*redlocktest.Node).Down)
		f.sleepUntil(2 * time.Second)
		f.setQuorum((*redlocktest.Node).Up)
		assert.Equal(t, []int{1, 1}, f.counts(2))
	})
}

func TestLockWaitsForALimitedTime(t *testing.T) {
	for name, test := range map[string]struct {
		minHold time.Duration
		call    []redlock.CallOption
		want    time.Duration
	}{
		"half of the TTL": {minHold, nil, ttl / 2},
		"half of minHold": {4 * time.Second, nil, 2 * time.Second},
		"WaitAtMost":      {minHold, []redlock.CallOption{redlock.WaitAtMost(time.Second)}, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t)
				f.setQuorum((*redlocktest.Node).Down)
				start := time.Now()
				lock, err := f.newLocker(test.minHold, test.call...).Lock(t.Context(), "job")
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
				assert.Nil(t, lock)
				assert.Equal(t, test.want, time.Since(start))
			})
		})
	}
}

func TestAfterLockErrorTellsAHolderFromAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		errs := make(chan error, 2)
		f.startLockers(minHold, 0)
		f.schedule(time.Second, f.job(1), gocron.WithDistributedLocker(f.newLocker(minHold)), gocron.WithGlobalJobOptions(
			gocron.WithEventListeners(gocron.AfterLockError(func(_ uuid.UUID, _ string, err error) { errs <- err }))))
		assert.ErrorIs(t, <-errs, redlock.ErrHeld)
		f.setQuorum((*redlocktest.Node).Down)
		assert.ErrorIs(t, <-errs, redlock.ErrNoQuorum)
	})
}

// gocron cancels the context of Lock and Unlock when it stops, and then waits for the job.
func TestCancelledContextStopsNeitherKeepAliveNorUnlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		other := f.newLocker(minHold)
		ctx, cancel := context.WithCancel(t.Context())
		lock, err := f.newLocker(minHold).Lock(ctx, "job")
		require.NoError(t, err)
		cancel()

		time.Sleep(period)
		_, err = other.Lock(t.Context(), "job")
		require.ErrorIs(t, err, redlock.ErrHeld)

		require.NoError(t, lock.Unlock(ctx))
		_, err = other.Lock(t.Context(), "job")
		require.NoError(t, err)
	})
}

func TestShutdownDuringARunKeepsTheMinimumHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.work = period
		client := redlocktest.NewClient(t, f.nodes, nil)
		locker, err := redlockgocron.NewLocker(client, ttl, minHold)
		require.NoError(t, err)
		first := f.schedule(0, f.job(0), gocron.WithDistributedLocker(locker))
		f.schedule(2*ttl, f.job(1), gocron.WithDistributedLocker(f.newLocker(minHold)))

		f.sleepUntil(time.Second)
		require.NoError(t, first.StopJobs())
		require.NoError(t, client.Shutdown(t.Context()))
		assert.Equal(t, []run{{0, 0}, {1, period + 2*ttl}}, f.runsIn(2))
	})
}

func TestOnlyDoCancelsAJobThatLosesItsLock(t *testing.T) {
	for _, useDo := range []bool{false, true} {
		t.Run(fmt.Sprint("Do=", useDo), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t)
				contexts := make(chan context.Context, 1)
				job := func(ctx context.Context, _ *redlock.Lock) error {
					contexts <- ctx
					<-ctx.Done()
					return ctx.Err()
				}
				if useDo {
					client := redlocktest.NewClient(t, f.nodes, nil)
					f.schedule(0, func(ctx context.Context) {
						_ = client.Do(ctx, "job", ttl, job, redlock.SkipHeld(), redlock.HoldAtLeast(minHold), redlock.WaitAtMost(ttl/2))
					})
				} else {
					f.schedule(0, func(ctx context.Context) { _ = job(ctx, nil) }, gocron.WithDistributedLocker(f.newLocker(minHold)))
				}
				ctx := <-contexts
				f.setQuorum((*redlocktest.Node).Down)
				time.Sleep(ttl)
				assert.Equal(t, useDo, ctx.Err() != nil)
			})
		})
	}
}

func TestALockThatIsLostBeforeTheRunLeavesNoMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, skewed := newFleet(t), clock.NewSkewed(nil)
		pause := func(context.Context, redlock.AcquireDoneInfo) { skewed.Step(ttl / 100 * 98) }
		client := redlocktest.NewClient(t, f.nodes, &redlock.Options{Clock: skewed, Trace: &redlock.Trace{AcquireDone: pause}})
		paused, err := redlockgocron.NewLocker(client, ttl, minHold)
		require.NoError(t, err)
		_, err = paused.Lock(t.Context(), "job")
		require.ErrorIs(t, err, redlock.ErrLost)

		time.Sleep(ttl)
		_, err = f.newLocker(minHold).Lock(t.Context(), "job")
		require.NoError(t, err)
	})
}

func TestUnlockReportsALossThatNoExtensionHasNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		lock, err := f.newLocker(minHold).Lock(t.Context(), "job")
		require.NoError(t, err)
		f.setQuorum((*redlocktest.Node).Forget)
		require.ErrorIs(t, lock.Unlock(t.Context()), redlock.ErrLost)
	})
}
