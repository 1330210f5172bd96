package harness_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/scenarios"
)

func shipped(t *testing.T, name string) harness.Scenario {
	t.Helper()
	s, err := harness.Load(name)
	require.NoError(t, err)
	return s
}

func TestASlowLockGetsAVerdictOnEveryShippedScenario(t *testing.T) {
	for _, name := range scenarios.Names() {
		t.Run(name, func(t *testing.T) {
			_, p, err := harness.Resolve(harness.Config{Scenario: shipped(t, name)})
			require.NoError(t, err)
			var log strings.Builder
			r := simulate(t, harness.Config{Scenario: shipped(t, name), Driver: flaws{slowStart: time.Second}.driver, Seed: 1, Log: &log})
			assert.Equal(t, map[bool]harness.Verdict{true: harness.Pass, false: harness.Fail}[p.Breaks == ""], r.Verdict, r.Reason)
			if shipped(t, name).TTL >= 6*time.Second { // its own TTL is long enough
				assert.Equal(t, p.Length, r.History.Length)
				return
			}
			assert.Contains(t, r.Reason, "scaled to a TTL of 6s")
			assert.Contains(t, log.String(), "scaled by 3")
			assert.Equal(t, 3*p.Length, r.History.Length)
		})
	}
}

func TestAScaledRunStillFailsTheBrokenLocks(t *testing.T) {
	for _, f := range []flaws{
		{noNX: true}, {noExpiry: true}, {deletesAnyKey: true}, {claimsTooMuch: 2 * time.Second},
		{constantFences: true}, {extendsLocally: true}, {extendsAnyKey: true},
	} {
		t.Run(fmt.Sprintf("%+v", f), func(t *testing.T) {
			f.slowStart = time.Second
			r := simulate(t, harness.Config{Scenario: shipped(t, "crashed-holder"), Driver: f.driver})
			assert.Equal(t, harness.Fail, r.Verdict, r.Reason)
			assert.Equal(t, 6*time.Second, r.History.MaxTTL)
		})
	}
}

// A splittingLocker's attempts take a second, and fail if another client has started one at the same
// instant, as in a split vote.
type splittingLocker struct {
	driver.Locker
	starts *startTimes
}

// startTimes counts the attempts of all clients by their start.
type startTimes struct {
	mu    sync.Mutex
	count map[time.Time]int
}

func (s *startTimes) add(start time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count[start]++
}

func (s *startTimes) isShared(start time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.count[start] > 1
}

func (l splittingLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	start := time.Now()
	l.starts.add(start)
	time.Sleep(time.Second)
	if l.starts.isShared(start) {
		return nil, driver.ErrHeld
	}
	return l.Locker.TryAcquire(ctx, name, ttl)
}

func TestASlowLockIsMeasuredDespiteSplitVotes(t *testing.T) {
	starts := &startTimes{count: map[time.Time]int{}}
	connect := func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
		locker, err := flaws{}.driver(ctx, nodes)
		return splittingLocker{locker, starts}, err
	}

	r := simulate(t, harness.Config{Scenario: shipped(t, "crashed-holder"), Driver: connect})
	assert.Equal(t, 6*time.Second, r.History.MaxTTL)
}

func TestATTLThatTheUserSetIsKeptAndTheAdviceLeadsToAVerdict(t *testing.T) {
	s, slow := shipped(t, "crashed-holder"), flaws{slowStart: time.Second}.driver
	var log strings.Builder
	r := simulate(t, harness.Config{Scenario: s.WithTTL(time.Second), Driver: slow, Log: &log})
	require.Equal(t, harness.Inconclusive, r.Verdict)
	assert.Equal(t, time.Second, r.History.MaxTTL)
	assert.Contains(t, r.Reason, "raise the TTL to 6s")
	assert.Regexp(t, `TTL\s+of\s+6s\s+would\s+do`, log.String())

	r = simulate(t, harness.Config{Scenario: s.WithTTL(r.NeededTTL), Driver: slow})
	assert.Equal(t, "no violation", r.Reason)
}

func TestOnlyAScenarioWithScaleHasItsTimesChanged(t *testing.T) {
	s := shipped(t, "paused-holder")
	assert.Equal(t, 15*time.Second, s.WithTTL(10 * time.Second).Faults[0].For)
	assert.Equal(t, 3*time.Second, s.Faults[0].For, "WithTTL returns a copy")

	s.Scale = false
	assert.Equal(t, s.Faults, s.WithTTL(10*time.Second).Faults)
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{slowStart: time.Second}.driver})
	assert.Equal(t, 2*time.Second, r.History.MaxTTL)
}

func TestALockWithoutATTLCanSkipTheExpiryCheck(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: short(), Driver: flaws{noExpiry: true}.driver, SkipExpiry: true})
	assert.Equal(t, harness.Pass, r.Verdict)
	assert.Contains(t, r.Reason, "expiry was not tested")
	assert.Equal(t, check.Skipped, r.Checks[5].Status)
}

// A renewingLocker's locks are never lost, as if a goroutine kept extending them.
type renewingLocker struct{ driver.Locker }

type renewingLock struct{ driver.Lock }

func (renewingLock) Remaining() time.Duration { return time.Second }

func (l renewingLocker) TryAcquire(ctx context.Context, name string, _ time.Duration) (driver.Lock, error) {
	lock, err := l.Locker.TryAcquire(ctx, name, time.Hour)
	return renewingLock{lock}, err
}

func TestALockThatRenewsItselfSkipsTheExpiryCheckEvenIfTheRecoveryIsShort(t *testing.T) {
	renewing := func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
		l, err := flaws{}.driver(ctx, nodes)
		return renewingLocker{l}, err
	}
	s := short()
	s.TTL = 10 * s.Recovery
	r := simulate(t, harness.Config{Scenario: s, Driver: renewing})
	assert.Equal(t, check.Outcome{Name: "expiry", Status: check.Skipped, Detail: "the holder kept the lock beyond its TTL; turn off automatic extensions"}, r.Checks[5])
}

// A forgottenWaiter never gets the lock, and waits until its context ends.
type forgottenWaiter struct{}

func (forgottenWaiter) Close() error { return nil }

func (forgottenWaiter) TryAcquire(ctx context.Context, _ string, _ time.Duration) (driver.Lock, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAWaiterThatIsNeverWokenDoesNotDelayTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, connections := time.Now(), 0
		r, err := harness.Simulate(t.Context(), harness.Config{Scenario: short(), Driver: func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
			if connections++; connections == 1 {
				return forgottenWaiter{}, nil
			}
			return flaws{latency: ms}.driver(ctx, nodes)
		}})
		require.NoError(t, err)
		assert.Equal(t, harness.Pass, r.Verdict, r.Reason)
		assert.Less(t, time.Since(start), 2*time.Second)
	})
}

func TestAShorterTTLKeepsTheShortestHoldValid(t *testing.T) {
	s, _, err := harness.Resolve(harness.Config{Scenario: shipped(t, "lost-replies").WithTTL(5 * time.Second)})
	require.NoError(t, err)
	assert.Equal(t, time.Millisecond, s.Hold.Max)
}
