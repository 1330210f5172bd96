package embedded_test

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

func TestWatchReportsTheChangesThatCommandsMake(t *testing.T) {
	inBubble(t, func(t *testing.T, node *embedded.Node, client *redis.Client) {
		ctx := t.Context()
		var told []embedded.Change
		next := func() (c embedded.Change) {
			t.Helper()
			require.Len(t, told, 1)
			c, told = told[0], nil
			return c
		}
		node.Watch(func(c embedded.Change) { told = append(told, c) })

		require.True(t, lock(t, client, "k", "a", time.Second))
		require.Equal(t, embedded.Change{Key: "k", Value: "a", Left: time.Second, Command: []string{"set", "k", "a", "ex", "1", "nx"}}, next())
		require.False(t, lock(t, client, "k", "b", time.Second))
		require.Empty(t, told)
		require.NoError(t, client.PExpire(ctx, "k", time.Minute).Err())
		require.Equal(t, time.Minute, next().Left)
		require.NoError(t, client.Del(ctx, "k").Err())
		require.Equal(t, embedded.Change{Key: "k", Value: "a", Command: []string{"del", "k"}}, next())

		require.True(t, lock(t, client, "k", "a", time.Second))
		next()
		time.Sleep(time.Second)
		require.NoError(t, client.Ping(ctx).Err())
		require.Empty(t, told, "it expired")

		require.NoError(t, client.Set(ctx, "k", "a", 0).Err())
		require.Negative(t, next().Left)
	})
}

func TestReviewReportsClockChangesAndLostKeys(t *testing.T) {
	inExactTime(t, func(t *testing.T, node *embedded.Node, client *redis.Client) {
		var told []embedded.Change
		node.Watch(func(c embedded.Change) { told = append(told, c) })
		require.True(t, lock(t, client, "k", "a", time.Minute))
		node.Clock().Step(20 * time.Second)
		node.Review()
		node.Forget()
		node.Review()
		node.Review()
		require.Len(t, told, 3)
		require.Equal(t, embedded.Change{Key: "k", Value: "a", Left: 40 * time.Second}, told[1])
		require.Equal(t, embedded.Change{Key: "k", Value: "a"}, told[2])
	})
}
