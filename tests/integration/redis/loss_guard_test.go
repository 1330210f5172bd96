package redis_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
	"github.com/quorumlock/redlock/internal/testbed/skew"
)

// A lossyNode starts a node. It returns the node's options, and a function that makes the node
// lose its keys.
type lossyNode func(t *testing.T) (opt *redis.Options, lose func())

func flushedNode(t *testing.T) (*redis.Options, func()) {
	m := startServers(t, 1, process.Config{})[0]
	return m.Options(), func() { forget(m) }
}

func evictingNode(t *testing.T) (*redis.Options, func()) {
	m := startServers(t, 1, process.Config{Args: []string{"--maxmemory-policy", "volatile-lru"}})
	return m[0].Options(), func() {
		setMaxmemory(m, 1)
		eventuallyClean(t, m, bound)
		setMaxmemory(m, 0)
	}
}

func laggingGroup(t *testing.T) (*redis.Options, func()) {
	g := sentinel.Start(t, process.Config{})
	g.StopReplication()
	return failoverClient(t, g.Options()).Options(), func() {
		require.NoError(t, g.Master.Kill())
		g.Failover()
	}
}

func steppedNode(steps ...time.Duration) lossyNode {
	return func(t *testing.T) (*redis.Options, func()) {
		skew.Need(t)
		clock, err := skew.New(t.TempDir())
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, clock.Close()) })
		m := startServers(t, 1, process.Config{Env: clock.Env()})[0]
		return m.Options(), func() {
			for _, step := range steps {
				clock.Jump(step)
				// Unlike KEYS, DBSIZE also counts expired keys, which setting the clock back would
				// revive.
				eventually(t, bound, "the keys are deleted", func() bool { return m.Do("DBSIZE") == int64(0) })
			}
		}
	}
}

func TestLossGuardPreventsTwoHoldersWhenTheSharedNodeLosesItsKeys(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		start lossyNode
		ttl   time.Duration
	}{
		"flush":                                  {flushedNode, time.Second},
		"eviction":                               {evictingNode, time.Second},
		"Sentinel failover to a lagging replica": {laggingGroup, 3 * time.Second},
		"clock step":                             {steppedNode(time.Hour), time.Second},
		"clock step forward and back":            {steppedNode(time.Hour, -time.Hour), time.Second},
	} {
		for _, n := range []int{3, 5} {
			t.Run(fmt.Sprintf("%s/%d nodes", name, n), func(t *testing.T) {
				t.Parallel()
				for ttl := tc.ttl; !contendAfterLoss(t, n, tc.start, ttl); ttl *= 2 {
					t.Logf("inconclusive: a TTL of %v ended before every rival had a quorum", ttl)
					require.Less(t, ttl, bound/2)
				}
			})
		}
	}
}

// contendAfterLoss lets a client hold three locks on a bare quorum of n nodes. One of these nodes
// loses its keys, and a rival tries to acquire each lock. The test fails if a guarded rival becomes
// a second holder. The result reports whether the run was conclusive: the unguarded rival became a
// second holder, and the guarded rivals reached quorums while the locks were held.
func contendAfterLoss(t *testing.T, n int, start lossyNode, ttl time.Duration) bool {
	ctx, cancel := context.WithTimeout(t.Context(), 2*bound)
	defer cancel()
	shared, lose := start(t)
	shared.Protocol = 2 // with tracking, the holder would end its locks before the rivals try
	others := startServers(t, n-1, process.Config{})
	holderSide, rivalSide := others[:n/2], others[n/2:]
	connect := func(unreachable []master, opts redlock.Options) *redlock.Client {
		nodes := options(others)
		for _, m := range unreachable {
			addProxy(t, nodes[slices.Index(others, m)]).Add(proxy.Fault{Kind: proxy.Refuse})
		}
		opts.NodeTimeout = ttl / 4
		return newClient(t, append(nodes, shared), &opts)
	}
	rivals := map[string]struct {
		guard       time.Duration
		unreachable []master
	}{
		"unguarded":            {0, holderSide},
		"guarded":              {ttl, holderSide},
		"guarded on all nodes": {ttl, nil}, // gains a vote when the holder's other keys expire
	}

	// The holder is unguarded, because the guard would only delay it.
	holder, held := connect(rivalSide, redlock.Options{}), map[string]*redlock.Lock{}
	for name := range rivals {
		lock, err := holder.Acquire(ctx, name, ttl)
		require.NoError(t, err)
		held[name] = lock
	}
	lose()

	var wg sync.WaitGroup
	var tooLate atomic.Bool
	for name, r := range rivals {
		delayedWhileHeld := false
		rival := connect(r.unreachable, redlock.Options{LossGuard: r.guard, Trace: &redlock.Trace{
			Delayed: func(context.Context, redlock.DelayedInfo) { delayedWhileHeld = held[name].Err() == nil },
		}})
		validUntil := time.Now().Add(held[name].Remaining())
		wg.Go(func() {
			_, err := rival.Acquire(ctx, name, ttl)
			twoHolders := time.Now().Before(validUntil)
			assert.NoError(t, err, name)
			assert.False(t, twoHolders && r.guard > 0, "%s: two holders", name)
			if !twoHolders && !delayedWhileHeld {
				tooLate.Store(true)
			}
		})
	}
	wg.Wait()
	return !tooLate.Load()
}
