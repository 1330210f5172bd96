package redlockotel_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockotel"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestARestartedNodeHasAStateAndTheTimeOfItsNextVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, telemetry := newSDK(&redlockotel.Options{})
		nodes := redlocktest.Nodes(3)
		nodes[0].Restart()
		votesAt := fmt.Sprintf("redlock.node.votes_at (s) %d.602 redlock.node=node-1\n", time.Now().Add(ttl).Unix()) // with drift
		client := redlocktest.NewClient(t, nodes, &redlock.Options{RestartGuard: ttl, Trace: telemetry.Trace()})
		for _, state := range []string{"restarted", "up"} {
			_, err := client.TryAcquire(t.Context(), state, ttl)
			require.NoError(t, err)
			time.Sleep(2 * ttl)
			assert.Contains(t, s.text(t), "redlock.node.changes ({change}) 1 redlock.node=node-1,redlock.state="+state)
			assert.Contains(t, s.text(t), votesAt)
		}
	})
}

func TestADelayIsCountedAtOnceAndTimedWhenItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, telemetry := newSDK(&redlockotel.Options{})
		nodes := redlocktest.Nodes(3)
		nodes[2].Down()
		client := redlocktest.NewClient(t, nodes, &redlock.Options{LossGuard: time.Minute, Trace: telemetry.Trace()})
		go func() { _, _ = client.Acquire(t.Context(), "settle", time.Minute, redlock.WaitAtMost(50*time.Second)) }()
		time.Sleep(time.Second)
		assert.Contains(t, s.text(t), "redlock.node.delays ({delay}) 1 redlock.node=node-3")

		nodes[0].Forget() // fails the first attempt; the wait limit interrupts the second
		time.Sleep(time.Minute)
		assert.Contains(t, s.text(t), "redlock.node.delays ({delay}) 2 redlock.node=node-3")
		assert.Regexp(t, `redlock.node.delay_time \(s\) (49|50)\.\d+ redlock.node=node-3`, s.text(t))
	})
}
