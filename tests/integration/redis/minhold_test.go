package redis_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// If an operator removes the expiry of a held key, a crash of the holder would block the lock
// forever. An extension must restore the expiry.
func TestAnExtensionGivesAKeyItsExpiryAgain(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		lock := acquire(t, connected(t, masters, patient()), "job", time.Minute)
		for _, m := range masters {
			eventually(t, bound, "every node has it", func() bool { return get(m, "job") != "" })
			m.Do("PERSIST", "job")
		}
		require.NoError(t, lock.Extend(context.Background(), time.Minute))
		for _, m := range masters {
			eventually(t, bound, "it has an expiry", func() bool { return pttl(m, "job") > 0 })
		}
		require.NoError(t, lock.Release(context.Background()))
	})
}

// An early release with a minimum hold time replaces the lock's value with a marker.
func TestMinHoldMarkerStaysOnTheServersUntilItExpires(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		opts := patient()
		opts.Owner = "first"
		client := connected(t, masters, opts)
		forgetAll := func() {
			for _, m := range masters {
				forget(m)
			}
		}
		require.NoError(t, client.TryDo(context.Background(), "job", 10*time.Minute, func(context.Context, *redlock.Lock) error { return nil },
			redlock.HoldAtLeast(time.Minute)))
		marked := func() (n int) {
			for _, m := range masters {
				if strings.HasSuffix(get(m, "job"), "/first (finished)") {
					n++
					assert.LessOrEqual(t, pttl(m, "job"), time.Minute)
					assert.Greater(t, pttl(m, "job"), 30*time.Second)
				}
			}
			return n
		}
		eventually(t, bound, "the marks on a quorum", func() bool { return marked() >= 2 })
		_, err := client.TryAcquire(context.Background(), "job", 10*time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
		require.ErrorContains(t, err, "held by first (finished)")

		// The marker must also be written if the servers have lost their scripts.
		forgetAll()
		for _, m := range masters {
			m.Do("SCRIPT", "FLUSH")
		}
		start := time.Now()
		require.NoError(t, client.TryDo(context.Background(), "short", 10*time.Minute, func(context.Context, *redlock.Lock) error { return nil },
			redlock.HoldAtLeast(300*time.Millisecond)))
		lock, err := client.Acquire(context.Background(), "short", 10*time.Minute)
		require.NoError(t, err)
		assert.GreaterOrEqual(t, time.Since(start), 290*time.Millisecond)
		require.NoError(t, lock.Release(context.Background()))
	})
}
