package redis_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// stuckAfter is the time after which the client regards a dial as stuck.
const stuckAfter = time.Second

// A mixedOutage is a client of three nodes: one dead, one hung and one healthy. The hung
// node accepts connections but never completes a handshake.
type mixedOutage struct {
	client     *redlock.Client
	dead, hung master
	noQuorum   atomic.Int64 // attempts traced with the outcome that the outage alert counts
}

// onMixedOutages runs test in fake time, after the client has seen at least one call fail.
func onMixedOutages(t *testing.T, test func(*testing.T, layer, *mixedOutage)) {
	t.Parallel()
	for _, warmed := range []bool{true, false} {
		for _, age := range []time.Duration{0, 3 * time.Second, 20 * time.Second} {
			fakeTime.subtest(t, fmt.Sprintf("connected=%v,age=%v", warmed, age), func(t *testing.T, l layer) {
				masters := l.start(t, 3)
				o := &mixedOutage{dead: masters[0], hung: masters[1]}
				o.client = newClient(t, options(masters), &redlock.Options{Trace: &redlock.Trace{Attempt: o.trace}})
				if warmed {
					warm(t, o.client, "", masters...)
				}
				o.dead.Down()
				o.hung.Hang()
				for start := time.Now(); time.Since(start) <= age; time.Sleep(100 * time.Millisecond) {
					_, err := o.client.TryAcquire(t.Context(), "earlier", time.Minute)
					require.ErrorIs(t, err, redlock.ErrNoQuorum)
				}
				o.noQuorum.Store(0)
				test(t, l, o)
			})
		}
	}
}

func (o *mixedOutage) trace(_ context.Context, i redlock.AttemptInfo) {
	if redlock.Outcome(i.Err) == "no_quorum" {
		o.noQuorum.Add(1)
	}
}

// assertReported checks that both err and the trace describe the outage.
func (o *mixedOutage) assertReported(t *testing.T, err error) {
	t.Helper()
	assert.ErrorIs(t, err, redlock.ErrNoQuorum)
	assert.Positive(t, o.noQuorum.Swap(0), "Trace.Attempt did not report the outage")
	assert.ErrorContains(t, result(t, err, o.dead).Err, "refused")
	assert.Error(t, result(t, err, o.hung).Err, "no cause for the hung node")
}

func TestStuckDialIsReportedWhenTheContextExpires(t *testing.T) {
	onMixedOutages(t, func(t *testing.T, l layer, o *mixedOutage) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		l.within(2*time.Second, "Acquire", func() {
			_, err := o.client.Acquire(ctx, "job", time.Minute)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			o.assertReported(t, err)
		})
	})
}

func TestStuckDialIsReportedAtTheWaitLimit(t *testing.T) {
	onMixedOutages(t, func(t *testing.T, l layer, o *mixedOutage) {
		l.within(2*time.Second+defaultNodeTimeout, "the wait and the last attempt", func() {
			_, err := o.client.Acquire(t.Context(), "job", time.Minute, redlock.WaitAtMost(2*time.Second))
			o.assertReported(t, err)
		})
	})
}

func TestStuckDialDoesNotBlockLaterCalls(t *testing.T) {
	onMixedOutages(t, func(t *testing.T, l layer, o *mixedOutage) {
		pause := arrivals(0, time.Second)
		for i := 0; i < 20 && !t.Failed(); i++ {
			l.within(stuckAfter+defaultNodeTimeout, "TryAcquire", func() {
				_, err := o.client.TryAcquire(t.Context(), "job", time.Minute)
				o.assertReported(t, err)
			})
			pause()
		}
	})
}

func TestStuckDialDoesNotFailTheFirstCallAfterRecovery(t *testing.T) {
	t.Parallel()
	for name, repair := range map[string]func(*mixedOutage){
		"hung node resumes":  func(o *mixedOutage) { o.hung.Resume() },
		"hung node restarts": func(o *mixedOutage) { disconnect(o.hung) },
		"dead node restarts": func(o *mixedOutage) { o.dead.Up() },
	} {
		t.Run(name, func(t *testing.T) {
			onMixedOutages(t, func(t *testing.T, _ layer, o *mixedOutage) {
				repair(o)
				assert.NoError(t, acquireAndRelease(t.Context(), o.client, 0))
			})
		})
	}
}
