package redis_test

import (
	"context"
	"regexp"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// With broadcast tracking, the server pushes an invalidation for every key that changes.
// There is only one node, so that a quorum cannot hide a wrong vote.
func TestPushMessagesCauseNoReconnectAndNoWrongVote(t *testing.T) {
	t.Parallel()
	onPlainAndTLS(t, 1, func(t *testing.T, masters []master, nodes []*redis.Options) {
		nodes[0].Protocol = 3
		nodes[0].OnConnect = func(ctx context.Context, conn *redis.Conn) error {
			return conn.Do(ctx, "CLIENT", "TRACKING", "ON", "BCAST").Err()
		}
		client := newClient(t, nodes, patient())
		require.NoError(t, client.Connect(t.Context()))
		// A slow handshake starts a second dial, so compare IDs instead of counting handshakes.
		tracking := regexp.MustCompile(`(?m)^id=(\d+) .* flags=\w*t.* cmd=eval`)
		connectionID := func() string {
			_, err := client.Look(t.Context(), "taken")
			require.NoError(t, err)
			found := tracking.FindAllStringSubmatch(masters[0].Do("CLIENT", "LIST").(string), -1)
			require.Len(t, found, 1, "tracking connections in use")
			return found[0][1]
		}
		before := connectionID()

		var results errorCount
		for _, idle := range []time.Duration{0, time.Millisecond, 20 * time.Millisecond, 200 * time.Millisecond} {
			for _, callers := range []int{1, 16} {
				set(masters[0], "taken", stranger, time.Hour) // a push while no reply is pending
				time.Sleep(idle)
				concurrently(callers, func(i int) {
					results.add(acquireAndRelease(t.Context(), client, i))
					_, err := client.TryAcquire(t.Context(), "taken", time.Minute)
					assert.ErrorIs(t, err, redlock.ErrHeld)
				})
			}
		}
		assert.NoError(t, results.err())
		assert.Equal(t, before, connectionID())
		assert.Equal(t, stranger, get(masters[0], "taken"))
		eventuallyGone(t, masters, "job-*", bound)
	})
}
