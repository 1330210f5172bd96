package load_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/load"
)

func TestStepsAndIterationsAreTimedWithoutTheWarmUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := load.Run(t.Context(), load.Load{
			Goroutines: 2, WarmUp: 100 * time.Millisecond, For: 95 * time.Millisecond, Steps: 2,
			Work: func(_ context.Context, w *load.Worker) error {
				time.Sleep(4 * time.Millisecond)
				w.Lap()
				time.Sleep(6 * time.Millisecond)
				w.Lap()
				return nil
			},
		})
		require.NoError(t, err)
		assert.InDelta(t, 20, r.Iterations, 2)
		assert.EqualValues(t, r.Iterations, r.Whole.TotalCount())
		assert.InEpsilon(t, 4*time.Millisecond, time.Duration(r.Steps[0].ValueAtQuantile(50)), 0.01)
		assert.InEpsilon(t, 6*time.Millisecond, time.Duration(r.Steps[1].ValueAtQuantile(50)), 0.01)
		assert.InEpsilon(t, 10*time.Millisecond, time.Duration(r.Whole.ValueAtQuantile(99)), 0.01)
	})
}

func TestAnIterationThatOutlastsTheLoadIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := load.Run(t.Context(), load.Load{
			Goroutines: 3, WarmUp: 100 * time.Millisecond, For: time.Second,
			Work: func(context.Context, *load.Worker) error {
				time.Sleep(5 * time.Second)
				return nil
			},
		})
		require.NoError(t, err)
		assert.Equal(t, 3, r.Iterations, "one of every worker")
		assert.Equal(t, 9900*time.Millisecond, r.Took, "with the rest of the turn of the warm-up")
	})
}

func TestFailuresAreCountedAndNamesDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var names sync.Map
		var iterations, twice atomic.Int64
		broken := errors.New("broken")
		r, err := load.Run(t.Context(), load.Load{
			Goroutines: 4, For: 100 * time.Millisecond, Steps: 2, Names: "n-",
			Work: func(_ context.Context, w *load.Worker) error {
				time.Sleep(10 * time.Millisecond)
				if _, seen := names.LoadOrStore(w.Name, true); seen {
					twice.Add(1)
				}
				w.Lap()
				if iterations.Add(1)%2 == 0 {
					return broken
				}
				w.Skip()
				return nil
			},
		})
		require.NoError(t, err)
		assert.Zero(t, twice.Load())
		assert.InDelta(t, r.Iterations/2, r.Failed, 2)
		assert.ErrorIs(t, r.Error, broken)
		assert.EqualValues(t, r.Iterations, r.Steps[0].TotalCount())
		assert.Zero(t, r.Steps[1].TotalCount())
	})
}

func TestLoadEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := load.Run(ctx, load.Load{
			Goroutines: 1, For: time.Hour,
			Work: func(context.Context, *load.Worker) error {
				time.Sleep(time.Millisecond)
				return nil
			},
		})
		assert.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestJitterSeparatesWorkersAndIsNotTimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		arrivals := make([]time.Time, 2)
		r, err := load.Run(t.Context(), load.Load{
			Goroutines: 2, For: time.Hour, Jitter: time.Minute,
			Work: func(_ context.Context, w *load.Worker) error {
				arrivals[w.Index] = time.Now()
				time.Sleep(time.Second)
				return nil
			},
		})
		require.NoError(t, err)
		assert.NotContains(t, arrivals, time.Time{})
		assert.NotEqual(t, arrivals[0], arrivals[1])
		assert.InEpsilon(t, time.Second, time.Duration(r.Whole.Max()), 0.01)
	})
}

func TestEveryFailureIsCountedAndExcludedFromSucceeded(t *testing.T) {
	for warmUp, early := range map[time.Duration]int{0: 0, 2500 * time.Microsecond: 3} {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			r, err := load.Run(t.Context(), load.Load{
				Goroutines: 1, WarmUp: warmUp, For: time.Second,
				Work: func(context.Context, *load.Worker) error {
					if calls++; calls <= 5 {
						time.Sleep(time.Millisecond)
						return errors.New("failed")
					}
					time.Sleep(time.Second)
					return nil
				},
			})
			require.NoError(t, err)
			assert.Equal(t, early, r.WarmUpFailed)
			assert.Equal(t, 5-early, r.Failed)
			assert.InEpsilon(t, time.Second, time.Duration(r.Succeeded.Min()), 0.01)
		})
	}
}

func TestSpinRestoresGOMAXPROCS(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	stop := load.Spin(1)
	assert.Equal(t, 2, runtime.GOMAXPROCS(0))
	stop()
	assert.Equal(t, 3, runtime.GOMAXPROCS(0))
}

func TestWatchMemoryReportsAPeakThatWasFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 32 << 20
		stop := load.WatchMemory()
		block := make([]byte, size)
		time.Sleep(time.Second)
		runtime.KeepAlive(block)
		runtime.GC()
		assert.InEpsilon(t, size, stop(), 0.1)
	})
}
