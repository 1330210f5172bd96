package tests

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestPingSucceedsOnlyWhileAQuorumCanVote(t *testing.T) {
	for name, fail := range map[string]func(*redlocktest.Node){
		"down":      (*redlocktest.Node).Down,
		"hung":      (*redlocktest.Node).Hang,
		"restarted": func(n *redlocktest.Node) { n.Restart() },
		"read-only": func(n *redlocktest.Node) { n.Answer(errors.New("READONLY")) },
	} {
		for _, fencing := range []bool{false, true} {
			withFixture(t, 3, &redlock.Options{RestartGuard: guard, Fencing: fencing}, func(t *testing.T, c *fixture) {
				require.NoError(t, c.client.Ping(t.Context()), name)
				fail(c.nodes[0])
				assert.Zero(t, durationOf(func() { require.NoError(t, c.client.Ping(t.Context()), name) }), name)
				fail(c.nodes[1])
				err := c.client.Ping(t.Context())
				assert.Equal(t, "ping", requireQuorumError(t, redlock.ErrNoQuorum, err).Op, name)
				assert.Equal(t, name == "restarted", errors.Is(err, redlock.ErrRestarted), name)
				synctest.Wait() // the round and the node time out at the same instant
				assert.NotEqual(t, redlock.NodeUp, c.client.Health()[1].State, name)
			})
		}
	}
}

func TestPingIsNotAnAcquisitionAndLeavesNoKey(t *testing.T) {
	var trace traceLog
	withFixture(t, 3, &redlock.Options{KeyPrefix: "locks:", Trace: trace.hooks()}, func(t *testing.T, c *fixture) {
		for range 2 {
			require.NoError(t, c.client.Ping(t.Context()))
		}
		assert.Equal(t, 2*3, c.commands())
		assert.Equal(t, 2*3, c.sent(node.OpAcquire))
		assert.Regexp(t, "^locks:redlock:ping:", c.nodes[0].Commands()[0].Key)
		assert.Empty(t, trace.attempts)
		c.clean(1200 * time.Millisecond)
	})
}

func TestPingEndsWithItsContextAndWithTheClient(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		require.NoError(t, c.client.Ping(t.Context()))
		c.each((*redlocktest.Node).Hang)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		require.ErrorIs(t, c.client.Ping(ctx), context.DeadlineExceeded)

		time.AfterFunc(time.Millisecond, func() { assert.NoError(t, c.client.Shutdown(t.Context())) })
		requireClass(t, redlock.ErrClosed, c.client.Ping(t.Context()))
		synctest.Wait()
		requireClass(t, redlock.ErrClosed, c.client.Ping(t.Context()))
		requireClass(t, redlock.ErrInvalid, new(redlock.Client).Ping(t.Context()))
	})
}
