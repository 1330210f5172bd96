//go:build go1.25

package tests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A shiftedClock has an arbitrary origin.
type shiftedClock struct {
	clock.Clock
	shift time.Duration
}

func (c shiftedClock) Now() time.Duration { return c.Clock.Now() + c.shift }

func TestTheOriginOfTheClockDoesNotMatter(t *testing.T) {
	const century = 100 * 365 * 24 * time.Hour
	for _, reading := range []time.Duration{-century, -3 * time.Hour, -time.Second, 0, century} {
		synctest.Test(t, func(t *testing.T) {
			system := clock.System()
			client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{Clock: shiftedClock{system, reading - system.Now()}})
			var lock *redlock.Lock
			assert.Zero(t, caseTakes(func() { lock = caseLock(t, client, time.Second) }), "from %v", reading)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{MaxHold: 5 * time.Second}))
			assert.InDelta(t, 5*time.Second, caseTakes(func() { <-lock.Done() }), float64(200*time.Millisecond), "from %v", reading)
		})
	}
}

func TestAMalformedAnswerIsAFailedVote(t *testing.T) {
	for _, vote := range []node.Vote{node.VoteError, node.VoteUnknown, node.VoteNotSent, 0, 200} {
		synctest.Test(t, func(t *testing.T) {
			broken := node.Func("broken", func(context.Context, *node.Command) node.Answer { return node.Answer{Vote: vote} })
			client, err := redlock.NewFrom([]node.Node{broken}, nil)
			require.NoError(t, err)
			defer client.Close()

			_, err = client.TryAcquire(t.Context(), caseKey, time.Second)
			result := requireQuorumError(t, redlock.ErrNoQuorum, err).Nodes[0]
			assert.True(t, result.Vote.Failed(), "vote %v", vote)
			assert.Error(t, result.Err, "vote %v", vote)
			_, err = client.Look(t.Context(), caseKey)
			requireClass(t, redlock.ErrNoQuorum, err)
			assert.NotEqual(t, redlock.NodeUp, client.Health()[0].State)
		})
	}
}

func TestHealthRecoversFromAnErrorToARareCommand(t *testing.T) {
	for want, reply := range map[redlock.NodeState]error{
		redlock.NodeUp:     errors.New("LOADING Redis is loading the dataset in memory"),
		redlock.NodeFaulty: node.ConfigError(errors.New("NOPERM this user has no permissions to run the 'pttl' command")),
	} {
		inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
			c.nodes[0].Answer(reply)
			_, err := c.client.Look(t.Context(), caseKey)
			require.NoError(t, err)
			require.Equal(t, redlock.NodeFaulty, c.client.Health()[0].State)
			c.nodes[0].Answer(nil)
			for range 4 {
				require.NoError(t, c.held(time.Second).Release(t.Context()))
			}
			assert.Equal(t, want, c.client.Health()[0].State, "after %v", reply)
		})
	}
}

func TestAnOwnerIsNeverReadAsAMarker(t *testing.T) {
	longest := strings.Repeat("x", redlock.MaxOwner-len(node.MarkSuffix)) + node.MarkSuffix
	for _, owner := range []string{"job (finished)", "job (finished) ", "job (finished) (finished)", "job ", longest} {
		inFieldCase(t, 3, &redlock.Options{Owner: owner, MinHold: time.Second}, func(t *testing.T, c *fieldCase) {
			look := func() string {
				found, err := c.contender("other").Look(t.Context(), caseKey)
				require.NoError(t, err)
				holder, _ := found.Holder()
				return fmt.Sprintf("%q %v", holder.Owner, holder.Finished)
			}
			lock := c.held(time.Minute)
			assert.Equal(t, fmt.Sprintf("%q false", owner), look())
			require.NoError(t, lock.Release(t.Context()))
			assert.Equal(t, fmt.Sprintf("%q true", owner), look())
		})
	}
}
