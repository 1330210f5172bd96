package tests

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/race"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

const (
	farRoundTrip = 10 * time.Millisecond
	warmUpGrants = 40
)

// A contest is a workload of 16 clients that each repeatedly acquire one lock, hold it, release it
// and pause for 10 ms.
type contest struct {
	nodes     int
	roundTrip time.Duration
	jitter    float64
	hold      func(grant int) time.Duration
	grants    int // number of grants to measure after the warm-up
	opts      redlock.Options
	hung      bool // the first node hangs
	slowNode  bool // the first node's round trip is twice as long
	muted     bool // the network drops all announcements, so that no waiter starts early
}

// A contestResult describes the grants after the warm-up.
type contestResult struct {
	perSecond        float64
	commandsPerGrant float64
	overtaken        int   // times that a call got the lock right after a newer call
	announcements    int64 // including the warm-up
}

func newContest(hold func(int) time.Duration) contest {
	return contest{nodes: 5, roundTrip: farRoundTrip, jitter: 0.05, hold: hold, grants: 100}
}

func steady(hold time.Duration) func(int) time.Duration {
	return func(int) time.Duration { return hold }
}

// exponential returns exponentially distributed hold times that are the same in every run.
func exponential(mean time.Duration) func(int) time.Duration {
	return func(grant int) time.Duration {
		return time.Duration(rand.New(rand.NewPCG(7, uint64(grant))).ExpFloat64() * float64(mean))
	}
}

func (c contest) run(t *testing.T) (result contestResult) {
	if race.Enabled {
		t.Skip("only measures simulated time; TestAQuorumStoresEveryEarlyLockForItsValidity covers races")
	}
	sampling.SkipIfReduced(t)

	withOldServers(t, c.nodes, func(t *testing.T, servers []*embedded.Node) {
		n := newNetwork(t, servers, c.roundTrip, c.jitter)
		n.setFault(func(p packet) fate {
			switch {
			case c.muted && p.isAnnouncement():
				return fate{copies: -1}
			case c.slowNode && p.server == 0:
				return fate{delay: c.roundTrip / 2}
			default:
				return fate{}
			}
		})
		clients := make([]*redlock.Client, 16)
		for i := range clients {
			clients[i] = n.client(t, &c.opts)
		}
		if c.hung {
			servers[0].Hang()
		}
		grants := c.compete(t, n, clients)
		require.Greater(t, len(grants), warmUpGrants+c.grants)
		grants = grants[warmUpGrants:]
		first, last := grants[0], grants[c.grants]
		result = contestResult{
			perSecond:        float64(c.grants) / last.at.Sub(first.at).Seconds(),
			commandsPerGrant: float64(last.commands-first.commands) / float64(c.grants),
			announcements:    n.announcements.Load(),
		}
		for i := range c.grants {
			if grants[i+1].called.Before(grants[i].called) {
				result.overtaken++
			}
		}
	})
	t.Logf("muted=%t: %+v", c.muted, result)
	return result
}

// A contestGrant is one successful call of a contest.
type contestGrant struct {
	called, at time.Time
	commands   int64 // commands that all clients had sent by then
}

func (c contest) compete(t *testing.T, n *network, clients []*redlock.Client) []contestGrant {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var (
		mu     sync.Mutex
		grants []contestGrant
		all    sync.WaitGroup
	)
	record := func(called time.Time) int {
		mu.Lock()
		defer mu.Unlock()
		grants = append(grants, contestGrant{called, time.Now(), n.commands.Load()})
		if len(grants) > warmUpGrants+c.grants {
			cancel()
		}
		return len(grants)
	}
	for _, client := range clients {
		all.Go(func() {
			for {
				called := time.Now()
				lock, err := client.Acquire(ctx, lockName, 10*time.Second)
				if err != nil {
					assert.ErrorIs(t, err, context.Canceled)
					return
				}
				time.Sleep(c.hold(record(called)))
				assert.NoError(t, lock.Release(ctx))
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	all.Wait()
	return grants
}

func TestShortSteadyHoldsAreHandedOverInAboutOneRoundTrip(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string]redlock.Options{
		"defaults":    {},
		"fencing":     {Fencing: true},
		"both guards": {RestartGuard: guard, LossGuard: guard},
	} {
		t.Run(name, func(t *testing.T) {
			c := newContest(steady(2 * time.Millisecond))
			c.opts = opts
			result := c.run(t)
			assert.GreaterOrEqual(t, result.perSecond, 70.0)
			assert.LessOrEqual(t, result.commandsPerGrant, 11.5)
			assert.Zero(t, result.overtaken)
		})
	}
}

func TestEarlyAttemptsHelpWithShortVariableHolds(t *testing.T) {
	t.Parallel()
	c := newContest(exponential(2 * time.Millisecond))
	c.grants = 300
	assert.GreaterOrEqual(t, c.run(t).perSecond, 60.0)
}

func TestEarlyAttemptsThatMissTheReleaseKeepThroughputAndOrder(t *testing.T) {
	t.Parallel()
	c := newContest(exponential(30 * time.Millisecond))
	result := c.run(t)
	c.muted = true
	assert.GreaterOrEqual(t, result.perSecond, c.run(t).perSecond)
	assert.Zero(t, result.overtaken)
	assert.Positive(t, result.announcements)
}

func TestLongHoldsAndNearNodesAreNotAnnounced(t *testing.T) {
	near := newContest(steady(100 * time.Microsecond))
	near.roundTrip = 200 * time.Microsecond
	near.grants = 32
	result := near.run(t)
	assert.Zero(t, result.announcements)
	assert.LessOrEqual(t, result.commandsPerGrant, 11.5, "two for each node, and one poll")

	long := newContest(steady(200 * time.Millisecond))
	long.grants = 32
	result = long.run(t)
	assert.Zero(t, result.announcements)
	assert.LessOrEqual(t, result.commandsPerGrant, 17.5, "each wait of 3 s takes about six polls")
}

func TestAHungNodeTurnsEarlyAttemptsOff(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			c := newContest(exponential(2 * time.Millisecond))
			c.nodes, c.jitter, c.hung, c.grants = nodes, 0.5, true, 48
			result := c.run(t)
			assert.Zero(t, result.announcements)
			assert.Zero(t, result.overtaken)
		})
	}
}

// With the loss guard, a holder needs almost every node, so the next waiter's early attempt must
// not reach any node before the holder does.
func TestUnequalLatenciesTurnEarlyAttemptsOffUnderTheLossGuard(t *testing.T) {
	c := newContest(exponential(5 * time.Millisecond))
	c.nodes, c.grants, c.opts.LossGuard, c.slowNode = 3, 48, guard, true
	result := c.run(t)
	assert.Zero(t, result.announcements)
	assert.Zero(t, result.overtaken)
}
