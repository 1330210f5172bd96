package tests

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestEveryAcquisitionStartsAfresh(t *testing.T) {
	const ttl = time.Second
	for name, end := range map[string]func(t *testing.T, lock *redlock.Lock){
		"released": func(t *testing.T, lock *redlock.Lock) { require.NoError(t, lock.Release(t.Context())) },
		"released and long gone": func(t *testing.T, lock *redlock.Lock) {
			require.NoError(t, lock.Release(t.Context()))
			time.Sleep(10 * ttl)
		},
		"run out": func(t *testing.T, lock *redlock.Lock) { time.Sleep(2 * ttl) },
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				first := c.held(ttl)
				require.NoError(t, first.KeepAlive(redlock.KeepAliveOptions{MaxCount: 1}))
				time.Sleep(ttl / 2)
				end(t, first)
				was := first.Err()
				second := c.held(ttl)
				assert.NotEqual(t, first.Token(), second.Token())
				assert.Equal(t, ttl-driftOf(ttl), second.Remaining())
				assertDone(t, false, second.Done())
				require.NoError(t, second.KeepAlive(redlock.KeepAliveOptions{}))
				time.Sleep(10 * ttl)
				assert.NoError(t, second.Err())
				require.Error(t, was)
				assert.Equal(t, was, first.Err(), "the old handle stays what it was")
				require.Error(t, first.Release(t.Context()))
				assert.Equal(t, 3, c.holding(second))
			})
		})
	}
}

func TestALockCanBeUsedFromAnyGoroutine(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		const ttl = time.Second
		c.each(func(n *redlocktest.Node) { n.Slow(time.Millisecond) })
		first, second := make(chan *redlock.Lock), make(chan *redlock.Lock)
		go func() {
			lock := c.held(ttl)
			assert.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			first <- lock
		}()
		go func() {
			lock := <-first
			time.Sleep(5 * ttl)
			assert.NoError(t, lock.Extend(t.Context(), 2*ttl))
			second <- lock
		}()
		lock := <-second
		time.Sleep(5 * ttl)
		var all sync.WaitGroup
		for range 20 {
			all.Go(func() { assert.NoError(t, lock.Extend(t.Context(), ttl)) })
			all.Go(func() { assert.Positive(t, lock.Remaining()) })
			all.Go(func() { assert.Contains(t, lock.String(), lockName) })
			all.Go(func() { assert.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{})) })
			all.Go(func() {
				_, cancel := lock.Context(t.Context())
				cancel()
			})
		}
		all.Wait()
		require.NoError(t, lock.Release(t.Context()))
		c.clean(0)
	})
}

func TestANilOrZeroLockIsSafe(t *testing.T) {
	for _, lock := range []*redlock.Lock{nil, new(redlock.Lock)} {
		// The error is deliberately ErrInvalid instead of ErrLost.
		requireClass(t, redlock.ErrInvalid, lock.Release(t.Context()))
		requireClass(t, redlock.ErrInvalid, lock.Extend(t.Context(), time.Minute))
		requireClass(t, redlock.ErrInvalid, lock.KeepAlive(redlock.KeepAliveOptions{}))
		requireClass(t, redlock.ErrInvalid, lock.Err())
		assert.Zero(t, lock.Remaining())
		assert.Empty(t, lock.Name()+lock.Token())
		assert.NotEmpty(t, lock.String()+fmt.Sprintf("%#v", lock)+lock.LogValue().String())
		<-lock.Done()
		ctx, cancel := lock.Context(t.Context())
		cancel()
		assert.ErrorIs(t, context.Cause(ctx), redlock.ErrInvalid)
	}
}
