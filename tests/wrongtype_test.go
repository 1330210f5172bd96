package tests

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
)

func TestAHashUnderTheNameOfALockIsBlamedOnAnotherProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers, stop := embedded.Start(1)
		defer stop()
		application := closedAtEnd(t, redis.NewClient(servers[0].Options()))
		require.NoError(t, application.HSet(t.Context(), "job", "field", "value").Err())
		client := fromUniversal(t, application)

		_, acquireErr := client.Acquire(t.Context(), "job", time.Minute, redlock.WaitAtMost(time.Second))
		_, lookErr := client.Look(t.Context(), "job")

		for _, err := range []error{acquireErr, lookErr} {
			var failed *redlock.QuorumError
			require.ErrorAs(t, err, &failed)
			assert.ErrorContains(t, err, "another program uses the key")
			assert.ErrorIs(t, failed.Nodes[0].Err, node.ErrConfig)
			assert.ErrorAs(t, failed.Nodes[0].Err, new(redis.Error))
		}
	})
}
