package tests

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// metrics aggregates the events of a Trace, as an application's monitoring would.
type metrics struct {
	mu sync.Mutex // guards all fields below

	waiting, held int
	waited        map[string]time.Duration // total wait, by outcome
	holds         []time.Duration
	byToken       map[string][]string // the events of each lock, by token
	values        map[string][]any    // the context's metricsKey values, by event
	answers       map[node.Op]int
}

type metricsKey struct{}

// now returns a snapshot of the counters.
func (m *metrics) now() (waiting, held int, waited map[string]time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.waiting, m.held, maps.Clone(m.waited)
}

func (m *metrics) trace() *redlock.Trace {
	m.waited, m.byToken, m.values, m.answers = map[string]time.Duration{}, map[string][]string{}, map[string][]any{}, map[node.Op]int{}
	count := func(change func()) {
		m.mu.Lock()
		defer m.mu.Unlock()
		change()
	}
	note := func(ctx context.Context, event, token string) {
		m.byToken[token] = append(m.byToken[token], event)
		m.values[event] = append(m.values[event], ctx.Value(metricsKey{}))
	}
	return &redlock.Trace{
		AcquireStart: func(context.Context, redlock.AcquireStartInfo) { count(func() { m.waiting++ }) },
		AcquireDone: func(ctx context.Context, i redlock.AcquireDoneInfo) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.waiting--
			if i.Err != nil {
				m.waited["failed"] += i.Elapsed
				return
			}
			m.held++
			m.waited["acquired"] += i.Elapsed
			note(ctx, "acquired", i.Token)
		},
		Extended: func(ctx context.Context, i redlock.ExtendedInfo) { count(func() { note(ctx, "extended", i.Token) }) },
		Ended: func(ctx context.Context, i redlock.EndedInfo) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.held--
			m.holds = append(m.holds, i.Held)
			event := "ended"
			if errors.Is(i.Err, redlock.ErrLost) {
				event = "lost"
			}
			note(ctx, event, i.Token)
		},
		Released: func(ctx context.Context, i redlock.ReleasedInfo) { count(func() { note(ctx, "released", i.Token) }) },
		Answered: func(i redlock.AnsweredInfo) { count(func() { m.answers[i.Op]++ }) },
	}
}

func TestWaitingAndHoldingCanBeMeasuredWithTraceAlone(t *testing.T) {
	var m metrics
	withFixture(t, 3, &redlock.Options{Trace: m.trace(), RetryMax: 20 * time.Millisecond}, func(t *testing.T, c *fixture) {
		ctx := context.WithValue(t.Context(), metricsKey{}, "caller")
		first, err := c.client.Acquire(ctx, lockName, time.Minute)
		require.NoError(t, err)
		require.NoError(t, first.KeepAlive(redlock.KeepAliveOptions{Every: 400 * time.Millisecond}))
		_, held, _ := m.now()
		assert.Equal(t, 1, held)

		second := make(chan *redlock.Lock)
		go func() {
			lock, err := c.client.Acquire(ctx, lockName, time.Second)
			assert.NoError(t, err)
			second <- lock
		}()
		impatient, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		_, err = c.client.Acquire(impatient, lockName, time.Minute)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		_, _, waited := m.now()
		assert.Equal(t, 200*time.Millisecond, waited["failed"])
		time.Sleep(300 * time.Millisecond)
		waiting, _, _ := m.now()
		assert.Equal(t, 1, waiting, "the second")
		require.NoError(t, first.Release(ctx))
		lock := <-second
		waiting, held, waited = m.now()
		assert.Zero(t, waiting)
		assert.Equal(t, 1, held)
		assert.InDelta(t, 500*time.Millisecond, waited["acquired"], float64(30*time.Millisecond))

		time.Sleep(2 * time.Second) // the second lock expires
		_, held, _ = m.now()
		assert.Zero(t, held)
		require.ErrorIs(t, lock.Release(ctx), redlock.ErrLost)

		m.mu.Lock()
		defer m.mu.Unlock()
		assert.Equal(t, []string{"acquired", "extended", "ended", "released"}, m.byToken[first.Token()])
		assert.Equal(t, []string{"acquired", "lost", "released"}, m.byToken[lock.Token()])
		require.Len(t, m.holds, 2)
		assert.Equal(t, 500*time.Millisecond, m.holds[0])
		assert.InDelta(t, 888*time.Millisecond, m.holds[1], float64(3*time.Millisecond), "1 s less drift and StopMargin")
		for event, values := range m.values {
			for _, v := range values {
				assert.Equal(t, "caller", v, event)
			}
		}
		assert.Equal(t, 3, m.answers[node.OpExtend])
	})
}

// The lock expires while the AcquireDone hook is still running. Ended must wait for that hook.
func TestTraceReportsTheAcquisitionBeforeTheEnd(t *testing.T) {
	var m metrics
	trace := m.trace()
	var client *redlock.Client
	done := trace.AcquireDone
	trace.AcquireDone = func(ctx context.Context, i redlock.AcquireDoneInfo) {
		time.Sleep(2 * time.Minute) // stalls the hook beyond the TTL
		done(ctx, i)
	}
	withFixture(t, 3, &redlock.Options{Trace: trace}, func(t *testing.T, c *fixture) {
		client = c.client
		lock, err := client.TryAcquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		require.ErrorIs(t, lock.Err(), redlock.ErrLost)
		assert.Equal(t, []string{"acquired", "lost"}, m.byToken[lock.Token()])
		assert.Zero(t, m.held)
	})
}

func TestAnEmptyTraceAddsNoAllocations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pair := func(client *redlock.Client) float64 {
			return testing.AllocsPerRun(200, func() {
				lock, err := client.TryAcquire(t.Context(), lockName, time.Minute)
				if err != nil || lock.Release(t.Context()) != nil {
					t.Fatal(err)
				}
			})
		}
		without := pair(redlocktest.NewClient(t, redlocktest.Nodes(1), nil))
		with := pair(redlocktest.NewClient(t, redlocktest.Nodes(1), &redlock.Options{Trace: &redlock.Trace{}}))
		assert.InDelta(t, without, with, 0.5)
	})
}

// The request times out twice: first in the client, and later in the connection.
func TestAnUnansweredRequestIsTracedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung := redlocktest.NewNode("node-1", nil)
		hung.Hang()
		var m metrics
		client, err := redlock.NewFrom([]node.Node{far{hung, 10 * time.Millisecond}}, &redlock.Options{Trace: m.trace()})
		require.NoError(t, err)
		_, err = client.TryAcquire(t.Context(), lockName, time.Minute)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		time.Sleep(40 * time.Millisecond)
		m.mu.Lock()
		assert.Equal(t, 1, m.answers[node.OpAcquire])
		m.mu.Unlock()
		require.NoError(t, client.Close())
		time.Sleep(2 * time.Second) // lets the delayed requests finish
	})
}

// The first repair replaces another owner's expired key, so Forgot must be false. The second repair
// follows a data loss on the node.
func TestATracedRepairReportsWhetherTheNodeHadLostTheKey(t *testing.T) {
	var log repairLog
	withFixture(t, 3, log.options(), func(t *testing.T, c *fixture) {
		occupy("somebody", time.Second, c.nodes[2])
		lock := c.held(time.Minute)
		time.Sleep(2 * time.Second)
		require.NoError(t, lock.Extend(t.Context(), time.Minute))
		time.Sleep(time.Second)
		c.nodes[2].Forget()
		time.Sleep(time.Second)
		require.NoError(t, lock.Release(t.Context()))
	})
	assert.Equal(t, []bool{false, true}, log.forgot)
}
