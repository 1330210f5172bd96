//go:build go1.25

package tests

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// The default interval leaves room for tries whatever the margins are.
func TestDefaultKeepAliveKeepsToItsOwnRule(t *testing.T) {
	for _, o := range []*redlock.Options{
		nil,
		{StopMargin: 20 * time.Second},
		{StopMargin: 29 * time.Second},
		{Drift: &redlock.Drift{Factor: 0.57}},
		{Drift: &redlock.Drift{Factor: 0.8}},
	} {
		inFieldCase(t, 3, o, func(t *testing.T, c *fieldCase) {
			lock := c.held(30 * time.Second)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			time.Sleep(5 * time.Minute)
			require.NoError(t, lock.Err(), "%+v", o)
			require.NoError(t, lock.Release(t.Context()))
		})
	}
}

func TestKeepAliveWithoutRoomIsRefused(t *testing.T) {
	inFieldCase(t, 3, &redlock.Options{StopMargin: 900 * time.Millisecond, Drift: &redlock.Drift{Fixed: 99 * time.Millisecond}}, func(t *testing.T, c *fieldCase) {
		lock := c.held(time.Second)
		err := lock.KeepAlive(redlock.KeepAliveOptions{})
		requireClass(t, redlock.ErrInvalid, err)
		assert.ErrorContains(t, err, "StopMargin 900ms")
		require.NoError(t, lock.Err())
		require.NoError(t, lock.Release(t.Context()))
		before := c.commands()
		err = c.client.Do(t.Context(), caseKey, time.Second, nothing)
		requireClass(t, redlock.ErrInvalid, err)
		assert.Equal(t, before, c.commands(), "nothing is sent")
	})
}

// The longest durations are bounds that are never reached, or refused; none overflows.
func TestLongestDurationsDoNotOverflow(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		time.Sleep(time.Hour) // the clock is far from its origin
		lock := c.held(3 * time.Second)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{MaxHold: math.MaxInt64}))
		time.Sleep(time.Minute)
		require.NoError(t, lock.Err(), "no cap was reached")
		require.NoError(t, lock.Release(t.Context()))
		before := c.commands()
		for field, change := range map[string]redlock.CallOption{
			"StopMargin":      func(o *redlock.Options) { o.StopMargin = math.MaxInt64 },
			"NodeTimeout":     func(o *redlock.Options) { o.NodeTimeout = math.MaxInt64 },
			"RetryMin":        func(o *redlock.Options) { o.RetryMin = math.MaxInt64 },
			"RetryMax":        func(o *redlock.Options) { o.RetryMax = math.MaxInt64 },
			"MinHold":         func(o *redlock.Options) { o.MinHold = math.MaxInt64 },
			"KeepAlive.Every": func(o *redlock.Options) { o.KeepAlive.Every = math.MaxInt64 },
		} {
			_, err := c.client.TryAcquire(t.Context(), caseKey, time.Minute, change)
			requireClass(t, redlock.ErrInvalid, err)
			assert.ErrorContains(t, err, field)
		}
		for _, o := range []redlock.Options{{ConnectTimeout: math.MaxInt64}, {TCPKeepAlive: math.MaxInt64}} {
			require.ErrorIs(t, o.Validate(), redlock.ErrInvalid)
		}
		assert.Equal(t, before, c.commands(), "nothing is sent")
		_, err := c.client.TryAcquire(t.Context(), caseKey, time.Minute, redlock.WaitAtMost(math.MaxInt64))
		require.NoError(t, err)
	})
}

// A lookingContext is a parent that looks at the lock whenever it is asked anything.
type lookingContext struct {
	context.Context
	lock *atomic.Pointer[redlock.Lock]
	done chan struct{}
}

func (c lookingContext) look() {
	if l := c.lock.Load(); l != nil {
		_, _, _ = l.Err(), l.Remaining(), l.Done()
	}
}

func (c lookingContext) Value(key any) any     { c.look(); return c.Context.Value(key) }
func (c lookingContext) Done() <-chan struct{} { c.look(); return c.done }
func (c lookingContext) Err() error {
	c.look()
	select {
	case <-c.done:
		return context.Canceled
	default:
		return nil
	}
}

// Contexts of the caller's own may look at the lock while it ends. In real time: fake
// time stands still for a goroutine that waits for a mutex.
func TestContextsThatLookAtTheLockDoNotStopItsEnd(t *testing.T) {
	for name, end := range map[string]func(client *redlock.Client, lock *redlock.Lock){
		"released": func(_ *redlock.Client, lock *redlock.Lock) { _ = lock.Release(context.Background()) },
		"run out":  func(_ *redlock.Client, lock *redlock.Lock) { time.Sleep(lock.Remaining()); _ = lock.Err() },
		"closed":   func(client *redlock.Client, _ *redlock.Lock) { _ = client.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				client := redlocktest.New(t, 3)
				lock := caseLock(t, client, 300*time.Millisecond)
				var shared atomic.Pointer[redlock.Lock]
				shared.Store(lock)
				parent := lookingContext{context.Background(), &shared, make(chan struct{})}
				ctx, cancel := lock.Context(parent)
				told, ended := make(chan struct{}), make(chan struct{})
				context.AfterFunc(ctx, func() { _ = lock.Err(); close(told) })
				go func() { defer close(ended); end(client, lock) }()
				for _, event := range []chan struct{}{ended, told} {
					select {
					case <-event:
					case <-time.After(20 * time.Second):
						panic("it hangs") // the cleanup of the test would hang as well
					}
				}
				cancel()
				close(parent.done)
			})
		})
	}
}

// The cap is raised while the extension is under way that reaches the old one.
func TestCapRaisedDuringTheLastExtensionCounts(t *testing.T) {
	for name, caps := range map[string][2]redlock.KeepAliveOptions{
		"MaxCount": {{MaxCount: 1}, {MaxCount: 1000}},
		"MaxHold":  {{MaxHold: 4 * time.Second}, {MaxHold: time.Hour}},
	} {
		inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
			lock := c.held(3 * time.Second)
			c.each(func(n *redlocktest.Node) { n.Slow(20 * time.Millisecond) })
			require.NoError(t, lock.KeepAlive(caps[0]))
			for c.sent(node.OpExtend) == 0 {
				time.Sleep(time.Millisecond)
			}
			require.NoError(t, lock.KeepAlive(caps[1]), name)
			time.Sleep(time.Minute)
			require.NoError(t, lock.Err(), name)
			require.NoError(t, lock.Release(t.Context()))
		})
	}
}

// Acquire's least wait is not that of extensions.
func TestExtensionsAreTriedAgainSoonWhateverAcquireWaits(t *testing.T) {
	inFieldCase(t, 3, &redlock.Options{RetryMin: 2 * time.Second}, func(t *testing.T, c *fieldCase) {
		lock := c.held(6 * time.Second)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 4 * time.Second}))
		time.Sleep(4*time.Second - 10*time.Millisecond)
		c.each((*redlocktest.Node).Hang)
		time.Sleep(80 * time.Millisecond)
		c.each((*redlocktest.Node).Resume)
		time.Sleep(5 * time.Second)
		require.NoError(t, lock.Err())
		require.NoError(t, lock.Release(t.Context()))
	})
}

// Locks that have long to live, whose extensions are not answered, do not make one wait
// that has not.
func TestUrgentLocksDoNotWaitForOthers(t *testing.T) {
	inFieldCase(t, 3, &redlock.Options{NodeTimeout: 700 * time.Millisecond}, func(t *testing.T, c *fieldCase) {
		const crowd = 600
		for i := range crowd {
			lock, err := c.client.TryAcquire(t.Context(), fmt.Sprint("crowd ", i), 30*time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
		}
		time.Sleep(10*time.Second - 390*time.Millisecond)
		short := c.held(1200 * time.Millisecond)
		require.NoError(t, short.KeepAlive(redlock.KeepAliveOptions{}))
		time.Sleep(385 * time.Millisecond) // the crowd is due in 5 ms, and the short one in 15
		c.each(func(n *redlocktest.Node) { n.DropReplies(1_000_000) })
		time.Sleep(10 * time.Millisecond)
		c.each(func(n *redlocktest.Node) { n.DropReplies(0) })
		require.Zero(t, c.extended(caseKey))
		time.Sleep(1500 * time.Millisecond)
		require.NoError(t, short.Err(), "it was kept alive")
	})
}

// extended returns how many extensions of a key arrived at the first node.
func (c *fieldCase) extended(key string) (count int) {
	for _, r := range c.nodes[0].Commands() {
		if r.Op == node.OpExtend && r.Key == key {
			count++
		}
	}
	return count
}

// An extension that waits for connections may be for less than it was going to be.
func TestMaxHoldCountsTheWaitForConnections(t *testing.T) {
	for _, hold := range []time.Duration{1200 * ms, 1700 * ms} { // with the second it was for a whole TTL
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(3)
			client := redlocktest.NewClient(t, nodes, nil)
			lock, err := client.TryAcquire(ctx, "job", time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 600 * ms, MaxHold: hold}))
			time.Sleep(500 * ms)
			for _, n := range nodes[:2] {
				n.Down() // ends the connections
				n.Hang() // and accepts no other
			}
			time.Sleep(300 * ms) // the extension that is due at 600 ms waits for a quorum
			nodes[0].Resume()
			nodes[1].Resume()
			time.Sleep(100 * ms)
			require.LessOrEqual(t, lock.Remaining(), hold-900*ms, "900 ms after the acquisition")
			require.Greater(t, lock.Remaining(), hold-950*ms, "it was extended")
			<-lock.Done()
			require.Equal(t, 100*ms, lock.Remaining(), "StopMargin is a tenth of the TTL that was asked for")
		})
	}
}
