package tests

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/race"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
)

// A longWait is a lock with keep-alive on three embedded servers, and a client that waits for it.
type longWait struct {
	servers        []*embedded.Node
	holder, waiter *tappedClient
	lock           *redlock.Lock
}

func withLongWait(t *testing.T, opts *redlock.Options, test func(t *testing.T, w longWait)) {
	t.Helper()
	withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
		w := longWait{servers: servers, holder: newTappedClient(t, servers, opts), waiter: newTappedClient(t, servers, opts)}
		w.lock = mustAcquire(t, w.holder.Client, 30*time.Second)
		require.NoError(t, w.lock.KeepAlive(redlock.KeepAliveOptions{}))
		synctest.Wait()
		test(t, w)
	})
}

// release releases the lock and returns the time at which the waiter is notified. It delays the
// notification, so that the waiter's attempt cannot reach another node before the release does.
func (w longWait) release(t *testing.T) time.Time {
	const delay = time.Nanosecond
	synctest.Wait()
	w.waiter.noticeDelay.Store(int64(delay))
	notified := time.Now().Add(delay)
	require.NoError(t, w.lock.Release(t.Context()))
	return notified
}

// releaseSilently deletes the key as another library does, without notifying a waiter.
func (w longWait) releaseSilently(t *testing.T) time.Time {
	require.NoError(t, w.holder.Close()) // a concurrent extension could repair the key
	synctest.Wait()
	for _, server := range w.servers {
		server.Delete(lockName)
	}
	return time.Now()
}

// waitTimes returns durations from 100 ms to 90 s that end at different points between two polls.
func waitTimes() (times []time.Duration) {
	stride := time.Duration(race.Stride)
	if sampling.Quick() {
		stride = 5
	}

	for d := 100 * time.Millisecond; d < 90*time.Second; d += stride * d / 2 {
		times = append(times, d)
	}
	return times
}

func TestAMinuteOfWaitingSendsAtMost45Commands(t *testing.T) {
	withLongWait(t, nil, func(t *testing.T, w longWait) {
		acquired := w.waiter.wait(t, lockName)
		time.Sleep(time.Minute)
		assert.Zero(t, w.holder.pings.Load(), "before the holder's extensions")
		notified := w.release(t)
		assert.Zero(t, (<-acquired).Sub(notified))
		synctest.Wait()
		assert.LessOrEqual(t, w.waiter.commands.Load(), int64(45), "including the acquisition")
	})
}

func TestWaitersOnManyNamesCostNoMoreEach(t *testing.T) {
	t.Parallel()
	waiters := sampling.Load(100)
	withLongWait(t, nil, func(t *testing.T, w longWait) {
		var acquired []<-chan time.Time
		for i := range waiters {
			_, err := w.holder.TryAcquire(t.Context(), strconv.Itoa(i), time.Minute)
			require.NoError(t, err)
			synctest.Wait()
			acquired = append(acquired, w.waiter.wait(t, strconv.Itoa(i)))
		}
		for _, done := range acquired {
			<-done
		}
		assert.LessOrEqual(t, w.waiter.commands.Load(), int64(45*waiters))
	})
}

func TestASilentReleaseIsNoticedWithinAQuarterOfTheWait(t *testing.T) {
	for _, waited := range waitTimes() {
		withLongWait(t, nil, func(t *testing.T, w longWait) {
			acquired := w.waiter.wait(t, lockName)
			time.Sleep(waited)
			released := w.releaseSilently(t)
			assert.LessOrEqual(t, (<-acquired).Sub(released), min(max(waited/4, 500*time.Millisecond), 5*time.Second), "after %v", waited)
		})
	}
}

func TestRetryMaxLimitsThePollsOfALongWait(t *testing.T) {
	withLongWait(t, &redlock.Options{RetryMax: time.Second}, func(t *testing.T, w longWait) {
		acquired := w.waiter.wait(t, lockName)
		time.Sleep(time.Minute)
		released := w.releaseSilently(t)
		assert.LessOrEqual(t, (<-acquired).Sub(released), 500*time.Millisecond)
		assert.GreaterOrEqual(t, w.waiter.commands.Load(), int64(120))
	})
}

func TestOnlyAPollingWaiterPausesForLongerThanTenSeconds(t *testing.T) {
	const span = 10 * time.Minute
	for _, polling := range []bool{false, true} {
		withFixture(t, 3, &redlock.Options{RetryMax: span, Polling: polling}, func(t *testing.T, c *fixture) {
			occupy("holder", 0, c.nodes...)
			startWaiter(t, c.client)
			time.Sleep(time.Hour)
			polls, commands := c.sent(node.OpQueue), c.commands()
			time.Sleep(span)
			if polling {
				assert.Less(t, c.commands()-commands, int(span/node.MaxWait))
			} else {
				assert.EqualValues(t, span/node.MaxWait, c.sent(node.OpQueue)-polls)
			}
		})
	}
}

func TestRetryMinDoesNotDelayAWaiterThatHasConfirmedTheHolder(t *testing.T) {
	opts := &redlock.Options{RetryMin: time.Second, RetryMax: 4 * time.Second}
	for waited := 500 * time.Millisecond; waited < opts.RetryMax; waited += 500 * time.Millisecond {
		withLongWait(t, opts, func(t *testing.T, w longWait) {
			acquired := w.waiter.wait(t, lockName)
			time.Sleep(waited)
			notified := w.release(t)
			assert.Zero(t, (<-acquired).Sub(notified), "after %v", waited)
		})
	}
}

// One node keeps the key of a free lock, because the last extension reached only that node or the
// release missed it.
func TestAWaiterNoticesAFreeLockWhoseKeyRemainsOnOneNode(t *testing.T) {
	t.Parallel()
	for _, waited := range waitTimes() {
		limits := map[time.Duration]time.Duration{
			time.Second: 500 * time.Millisecond,
			0:           30*time.Second + 20*time.Millisecond, // until the key expires
		}
		for retryMax, limit := range limits {
			for kept := range 3 {
				withLongWait(t, &redlock.Options{RetryMax: retryMax}, func(t *testing.T, w longWait) {
					acquired := w.waiter.wait(t, lockName)
					time.Sleep(waited)
					w.servers = slices.Concat(w.servers[:kept], w.servers[kept+1:])
					released := w.releaseSilently(t)
					assert.LessOrEqual(t, (<-acquired).Sub(released), limit, "RetryMax %v, node %d, after %v", retryMax, kept, waited)
				})
			}
		}
	}
}

func TestASilentReleaseIsNoticedAfterEarlierWaitersHaveLeft(t *testing.T) {
	for waited := 30 * time.Second; waited < 40*time.Second; waited += 3 * time.Second {
		withLongWait(t, nil, func(t *testing.T, w longWait) {
			for range 8 {
				earlier := newTappedClient(t, w.servers, &redlock.Options{WaitLimit: waited - time.Millisecond})
				go func() {
					_, err := earlier.Acquire(t.Context(), lockName, time.Minute)
					assert.ErrorIs(t, err, redlock.ErrHeld)
				}()
			}
			synctest.Wait()
			acquired := w.waiter.wait(t, lockName)
			time.Sleep(waited)
			released := w.releaseSilently(t)
			assert.Less(t, (<-acquired).Sub(released), 5*time.Second, "after %v", waited)
		})
	}
}

func TestALongWaitEndsWhenTheKeyOfACrashedHolderExpires(t *testing.T) {
	for _, waited := range waitTimes() {
		withLongWait(t, nil, func(t *testing.T, w longWait) {
			acquired := w.waiter.wait(t, lockName)
			time.Sleep(waited)
			require.NoError(t, w.holder.Close())
			left, ok := w.servers[0].PTTL(lockName)
			require.True(t, ok)
			expiry := time.Now().Add(left)
			assert.WithinDuration(t, expiry, <-acquired, 20*time.Millisecond, "after %v", waited)
		})
	}
}

func TestALongWaitEndsWhenAShortHoldMarkerExpires(t *testing.T) {
	for _, waited := range waitTimes() {
		hold := waited + 50*time.Millisecond
		withLongWait(t, &redlock.Options{MinHold: hold}, func(t *testing.T, w longWait) {
			acquired := w.waiter.wait(t, lockName)
			time.Sleep(waited)
			require.NoError(t, w.lock.Release(t.Context()))
			synctest.Wait()
			left, ok := w.servers[0].PTTL(lockName)
			require.True(t, ok)
			expiry := time.Now().Add(left)
			assert.WithinDuration(t, expiry, <-acquired, 20*time.Millisecond, "after %v", waited)
		})
	}
}

func TestAWaiterPollsAtOnceWhenItsSubscriptionIsClosed(t *testing.T) {
	withLongWait(t, nil, func(t *testing.T, w longWait) {
		acquired := w.waiter.wait(t, lockName)
		time.Sleep(time.Minute)
		released := w.releaseSilently(t)
		require.NoError(t, w.waiter.subscription.Load().Close())
		assert.LessOrEqual(t, (<-acquired).Sub(released), 10*time.Millisecond)
	})
}

func TestASilentSubscriptionIsReplacedDuringALongWait(t *testing.T) {
	withLongWait(t, nil, func(t *testing.T, w longWait) {
		acquired := w.waiter.wait(t, lockName)
		time.Sleep(time.Minute)
		w.waiter.subscription.Load().deaf.Store(true)
		time.Sleep(41 * time.Second)
		notified := w.release(t)
		assert.Zero(t, (<-acquired).Sub(notified))
	})
}

func TestALongWaitSurvivesTheFailureOfAnyNode(t *testing.T) {
	for _, fail := range []func(*embedded.Node){(*embedded.Node).Down, (*embedded.Node).Hang} {
		for i := range 3 {
			withLongWait(t, nil, func(t *testing.T, w longWait) {
				acquired := w.waiter.wait(t, lockName)
				time.Sleep(15 * time.Second)
				fail(w.servers[i])
				time.Sleep(time.Minute)
				notified := w.release(t)
				assert.Zero(t, (<-acquired).Sub(notified), "node %d", i)
			})
		}
	}
}

// queueTwo queues w.waiter and then another client, and lets their connections become idle.
func (w longWait) queueTwo(t *testing.T) (first, second <-chan time.Time) {
	first = w.waiter.wait(t, lockName)
	time.Sleep(time.Second)
	second = newTappedClient(t, w.servers, nil).wait(t, lockName)
	time.Sleep(time.Minute)
	return first, second
}

func TestAWaiterKeepsItsTurnIfItsIdleConnectionsWereReset(t *testing.T) {
	withLongWait(t, nil, func(t *testing.T, w longWait) {
		first, second := w.queueTwo(t)
		w.waiter.resetIdle.Store(true)
		notified := w.release(t)
		assert.Zero(t, (<-first).Sub(notified))
		assert.True(t, (<-second).After(notified))
	})
}

func TestAWaiterKeepsItsTurnIfItsIdleConnectionsWereDropped(t *testing.T) {
	withLongWait(t, nil, func(t *testing.T, w longWait) {
		first, second := w.queueTwo(t)
		w.waiter.dropIdle.Store(true)
		notified := w.release(t)
		acquired := <-first
		assert.Less(t, acquired.Sub(notified), time.Second)
		assert.True(t, (<-second).After(acquired))
	})
}
