package tests

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Without Options.Fencing, the nodes store nothing for a name after its lock has ended.

func TestNamesLeaveNoKeys(t *testing.T) {
	names := sampling.Load(10_000)
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		touched := map[string]bool{}
		for i := range names {
			name := fmt.Sprintf("settle:%06d", i)
			touched[name] = true
			lock, err := c.client.TryAcquire(t.Context(), name, 10*time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.Extend(t.Context(), 20*time.Second))
			if i%10 > 0 { // every tenth lock is left to expire
				require.NoError(t, lock.Release(t.Context()))
			}
		}
		time.Sleep(20 * time.Second)
		c.clean(0)
		c.each(func(n *redlocktest.Node) {
			for _, command := range n.Commands() {
				require.True(t, touched[command.Key], "a key beside the locks': %q", command.Key)
			}
		})
	})
}

func TestWithFencingAllNamesShareOneKey(t *testing.T) {
	names := sampling.Load(10_000)
	withFixture(t, 3, &redlock.Options{Fencing: true}, func(t *testing.T, c *fixture) {
		for i := range names {
			lock, err := c.client.TryAcquire(t.Context(), fmt.Sprintf("settle:%06d", i), 10*time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.Release(t.Context()))
		}
		c.clean(0)
		c.each(func(n *redlocktest.Node) {
			counters := map[uint16]bool{}
			for _, command := range n.Commands() {
				if command.Numbers() {
					require.Equal(t, "redlock:fences", command.Fences)
					counters[command.Stripe] = true
				}
			}
			require.LessOrEqual(t, len(counters), 4096)
			require.Greater(t, len(counters), sampling.Load(3000), "names are spread over them")
		})
	})
}

func TestNamesLeaveNothingInTheClient(t *testing.T) {
	names := sampling.Load(10_000)
	synctest.Test(t, func(t *testing.T) {
		client := yesClient(t, 3, nil)
		pair := func(name string) {
			lock, err := client.TryAcquire(ctx, name, time.Hour)
			require.NoError(t, err)
			require.NoError(t, lock.Release(ctx))
		}
		use := func(round int) {
			for i := range names {
				pair(fmt.Sprint("round ", round, " name ", i))
			}
			time.Sleep(time.Minute) // the next acquisition then evicts the recently used tokens
			pair("last")
		}
		use(1) // warms up the client's reusable allocations
		assert.LessOrEqual(t, heapGrowth(func() { use(2) }), int64(names), "bytes")
	})
}

// A tokenRecorder records the token of every attempt that reaches its node.
type tokenRecorder struct {
	node.Node
	tokens []string
}

func (n *tokenRecorder) Send(r *node.Request) {
	if r.Op == node.OpAcquire {
		token, _, _ := strings.Cut(r.Value, "/")
		n.tokens = append(n.tokens, token)
	}
	n.Node.Send(r)
}

// Each attempt reaches only two of three nodes. One of these two sometimes returns an error, and
// sometimes one or both lose their data.
func TestTokensAreUniqueAndUnordered(t *testing.T) {
	attempts := sampling.Load(20_000)
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		first := &tokenRecorder{Node: nodes[0]}
		client, err := redlock.NewFrom([]node.Node{first, nodes[1], nodes[2]}, &redlock.Options{RetryFor: -1}) // one attempt per call
		require.NoError(t, err)
		defer client.Close()
		failed := 0
		for i := range attempts {
			away, other := nodes[i%3], nodes[(i+1)%3]
			away.Down()
			switch i % 1000 {
			case 300:
				other.Forget()
			case 600:
				other.Forget()
				nodes[(i+2)%3].Forget()
			}
			if i%4 == 0 {
				other.Answer(errors.New("OOM command not allowed"))
			}
			lock, err := client.TryAcquire(t.Context(), lockName, time.Minute)
			if err != nil {
				failed++
			} else {
				require.Equal(t, first.tokens[i], lock.Token())
				require.NoError(t, lock.Release(t.Context()))
			}
			other.Answer(nil)
			away.Up()
		}
		assert.Equal(t, attempts/4, failed)
		require.Len(t, first.tokens, attempts)

		seen := make(map[string]bool, attempts)
		ascending := 0
		for i, token := range first.tokens {
			assert.Len(t, token, 40)
			assert.False(t, seen[token], "attempt %d: %s came before", i, token)
			seen[token] = true
			if i > 0 && token > first.tokens[i-1] {
				ascending++
			}
		}
		// Half of all random tokens exceed their predecessor. The tolerance is many standard
		// deviations.
		assert.InDelta(t, attempts/2, ascending, float64(attempts)/20)
	})
}

// All clients have the same owner, so only the token distinguishes their attempts.
func TestEveryAttemptHasATokenOfItsOwn(t *testing.T) {
	const goroutines = 60
	opts := &redlock.Options{Owner: "one and the same", Polling: true, RetryMin: time.Millisecond, RetryMax: 5 * time.Millisecond}
	withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
		clients := []*redlock.Client{c.client, redlocktest.NewClient(t, c.nodes, opts)}
		c.each(func(n *redlocktest.Node) { n.Slow(100 * time.Microsecond) })
		var holders, grants atomic.Int32
		var all sync.WaitGroup
		for i := range goroutines {
			all.Go(func() {
				lock, err := clients[i%2].Acquire(t.Context(), lockName, time.Minute)
				if !assert.NoError(t, err) {
					return
				}
				grants.Add(1)
				assert.EqualValues(t, 1, holders.Add(1))
				time.Sleep(time.Millisecond)
				holders.Add(-1)
				assert.NoError(t, lock.Release(t.Context()))
			})
		}
		all.Wait()
		assert.EqualValues(t, goroutines, grants.Load())
		c.clean(time.Second)
		for _, n := range c.nodes {
			seen := map[string]bool{}
			for _, r := range n.Commands() {
				if r.Op == node.OpAcquire {
					assert.Regexp(t, "^[0-9a-f]{40}/one and the same$", r.Value)
					assert.False(t, seen[r.Value], "used again")
					seen[r.Value] = true
				}
			}
			assert.Greater(t, len(seen), 2*goroutines)
		}
	})
}
