package redis_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/race"
)

// longRTT is the longest round-trip time tested with the default NodeTimeout.
const longRTT = defaultNodeTimeout * 9 / 10

// manyCallers is the largest number of callers in these tests. The race detector reduces it, but
// the stress tests still cover 128 callers there.
const manyCallers = 128 / race.Stride

// onEachLoad runs test in fake time for each number of callers, with and without fencing.
// Under the race detector it uses only the last number. The calling test must not be parallel;
// see fakeTime.
func onEachLoad(t *testing.T, callers []int, test func(t *testing.T, callers int, opts *redlock.Options)) {
	if race.Enabled {
		callers = callers[len(callers)-1:]
	}
	for _, n := range callers {
		for _, fencing := range []bool{false, true} {
			fakeTime.subtest(t, fmt.Sprintf("callers=%d,fencing=%v", n, fencing), func(t *testing.T, _ layer) {
				test(t, n, &redlock.Options{Fencing: fencing})
			})
		}
	}
}

// assertOneRoundTrip has each caller acquire, extend and release its own lock repeatedly.
// Every call must succeed and take exactly rtt.
func assertOneRoundTrip(t *testing.T, client *redlock.Client, callers int, rtt time.Duration) {
	t.Helper()
	var results, durations errorCount
	concurrently(callers, func(i int) {
		pause := arrivals(i, 2*rtt)
		call := func(op string, f func() error) bool {
			pause()
			start := time.Now()
			err := f()
			results.add(err)
			durations.add(checkDuration(op, time.Since(start), rtt))
			return err == nil
		}
		for range max(2, 32/callers) {
			var lock *redlock.Lock
			if call("TryAcquire", func() (err error) {
				lock, err = client.TryAcquire(t.Context(), fmt.Sprint("job-", i), time.Minute)
				return err
			}) {
				call("Extend", func() error { return lock.Extend(t.Context(), time.Minute) })
				call("Release", func() error { return lock.Release(t.Context()) })
			}
		}
	})
	assert.NoError(t, results.err())
	assert.NoError(t, durations.err())
}

func checkDuration(op string, took, want time.Duration) error {
	if took != want {
		return fmt.Errorf("%s took %v, want %v", op, took, want)
	}
	return nil
}

func TestConcurrentCallsTakeOneRoundTrip(t *testing.T) {
	for _, rtt := range []time.Duration{10 * time.Millisecond, 30 * time.Millisecond, longRTT} {
		t.Run(rtt.String(), func(t *testing.T) {
			onEachLoad(t, []int{1, 2, 16, manyCallers}, func(t *testing.T, callers int, opts *redlock.Options) {
				client := settledClient(t, withRTT(t, startEmbedded(t, 5), rtt), opts)
				assertOneRoundTrip(t, client, callers, rtt)
			})
		})
	}
}

func TestASetOfFreeNamesTakesOneRoundTrip(t *testing.T) {
	const rtt = 10 * time.Millisecond
	onEachLoad(t, []int{10, batchSize}, func(t *testing.T, count int, opts *redlock.Options) {
		client := settledClient(t, withRTT(t, startEmbedded(t, 5), rtt), opts)
		start := time.Now()
		_, err := client.AcquireAll(t.Context(), jobNames(count), time.Minute)
		require.NoError(t, err)
		assert.Equal(t, rtt, time.Since(start))
	})
}

func TestConcurrentCallsTakeOneRoundTripAfterIdlePeriods(t *testing.T) {
	onEachLoad(t, []int{1, 2, 16}, func(t *testing.T, callers int, opts *redlock.Options) {
		client := settledClient(t, withRTT(t, startEmbedded(t, 5), longRTT), opts)
		for _, idle := range []time.Duration{100 * time.Millisecond, time.Second, 4 * time.Second} {
			time.Sleep(idle)
			assertOneRoundTrip(t, client, callers, longRTT)
		}
	})
}

// Options.TCPKeepAlive documents one PING before reusing a connection that was idle for 5 s.
func TestConcurrentCallsShareOnePingAfterALongIdlePeriod(t *testing.T) {
	onEachLoad(t, []int{1, 2, 16}, func(t *testing.T, callers int, opts *redlock.Options) {
		client := settledClient(t, withRTT(t, startEmbedded(t, 5), longRTT), opts)
		for _, idle := range []time.Duration{6 * time.Second, 10 * time.Minute} {
			time.Sleep(idle)
			var results errorCount
			concurrently(callers, func(i int) {
				arrivals(i, 2*longRTT)()
				start := time.Now()
				results.add(acquireAndRelease(t.Context(), client, i))
				assert.LessOrEqual(t, time.Since(start), 3*longRTT, "PING, acquire and release")
			})
			require.NoError(t, results.err())
			assertOneRoundTrip(t, client, callers, longRTT)
		}
	})
}

func TestConcurrentCallsTakeOneRoundTripWithAHungMinority(t *testing.T) {
	onEachLoad(t, []int{1, 2, 16, manyCallers}, func(t *testing.T, callers int, opts *redlock.Options) {
		masters := startEmbedded(t, 5)
		client := settledClient(t, withRTT(t, masters, longRTT), opts)
		masters[0].Hang()
		masters[3].Hang()
		for range 3 { // long enough for the client to replace the silent connections
			assertOneRoundTrip(t, client, callers, longRTT)
			time.Sleep(3 * time.Second)
		}
	})
}

func TestConcurrentCallsTakeTheMedianOfUnequalRoundTrips(t *testing.T) {
	const ms = time.Millisecond
	onEachLoad(t, []int{1, 2, 16, manyCallers}, func(t *testing.T, callers int, opts *redlock.Options) {
		nodes := withRTT(t, startEmbedded(t, 5), longRTT, 2*ms, 30*ms, 40*ms, 10*ms)
		assertOneRoundTrip(t, settledClient(t, nodes, opts), callers, 30*ms)
	})
}

func TestConcurrentCallsForContendedNamesGetTheLockOrErrHeld(t *testing.T) {
	onEachLoad(t, []int{2, 16, manyCallers}, func(t *testing.T, callers int, opts *redlock.Options) {
		nodes := withRTT(t, startEmbedded(t, 5), longRTT)
		clients := []*redlock.Client{settledClient(t, nodes, opts), settledClient(t, nodes, opts)}
		var results errorCount
		var held atomic.Int64
		concurrently(callers, func(i int) {
			pause := arrivals(i, 2*longRTT)
			for range max(3, 64/callers) {
				pause()
				lock, err := clients[i%2].TryAcquire(t.Context(), fmt.Sprint("job-", i/4), time.Minute)
				switch {
				case err == nil:
					pause()
					results.add(lock.Release(t.Context()))
				case errors.Is(err, redlock.ErrHeld):
					held.Add(1)
				default:
					results.add(err)
				}
			}
		})
		assert.NoError(t, results.err())
		assert.Positive(t, held.Load(), "no call was contended")
	})
}

// The wait for the lock's previous command is local queueing and must not count as node time.
func TestReleaseSucceedsWhileACancelledExtensionIsInFlight(t *testing.T) {
	onEachLoad(t, []int{1}, func(t *testing.T, _ int, opts *redlock.Options) {
		client := settledClient(t, withRTT(t, startEmbedded(t, 5), longRTT), opts)
		lock := acquire(t, client, "job", time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		require.ErrorIs(t, lock.Extend(ctx, time.Minute), context.DeadlineExceeded)
		assert.NoError(t, lock.Release(t.Context()))
	})
}
