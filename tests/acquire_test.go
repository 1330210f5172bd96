package tests

import (
	"context"
	"errors"
	"fmt"
	"slices"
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

func TestAFreeLockTakesOneRoundTrip(t *testing.T) {
	const roundTrip = 7 * time.Millisecond
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each(func(n *redlocktest.Node) { n.Slow(roundTrip) })
		for _, acquire := range []func(context.Context, string, time.Duration, ...redlock.CallOption) (*redlock.Lock, error){
			c.client.TryAcquire, c.client.Acquire,
		} {
			before := c.commands()
			var lock *redlock.Lock
			var err error
			assert.Equal(t, roundTrip, durationOf(func() { lock, err = acquire(t.Context(), lockName, time.Minute) }))
			require.NoError(t, err)
			assert.Equal(t, before+3, c.commands())
			assert.Equal(t, roundTrip, durationOf(func() { require.NoError(t, lock.Extend(t.Context(), time.Minute)) }))
			assert.Equal(t, before+6, c.commands())
			assert.Equal(t, roundTrip, durationOf(func() { require.NoError(t, lock.Release(t.Context())) }))
			time.Sleep(time.Second)
			assert.Equal(t, before+9, c.commands(), "one for each node and step")
		}
	})
}

func TestTheQuorumIsTheMajorityOfAnyNumberOfNodes(t *testing.T) {
	for count := 1; count <= 7; count++ {
		for missing := range count + 1 {
			for how, fail := range map[string]func(n *redlocktest.Node){
				"down":   (*redlocktest.Node).Down,
				"hung":   (*redlocktest.Node).Hang,
				"broken": func(n *redlocktest.Node) { n.Answer(errors.New("LOADING")) },
			} {
				t.Run(fmt.Sprint(missing, " of ", count, " ", how), func(t *testing.T) {
					withFixture(t, count, nil, func(t *testing.T, c *fixture) {
						assert.Len(t, c.client.Nodes(), count)
						assert.Equal(t, count/2+1, c.client.Quorum())
						for _, n := range c.nodes[:missing] {
							fail(n)
						}
						lock, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
						if count-missing < count/2+1 {
							assert.Nil(t, lock)
							q := requireQuorumError(t, redlock.ErrNoQuorum, err)
							assert.Equal(t, count/2+1, q.Need)
							assert.Len(t, q.Nodes, count)
							return
						}
						require.NoError(t, err)
						require.NoError(t, lock.Extend(t.Context(), time.Hour))
						require.NoError(t, lock.Release(t.Context()))
					})
				})
			}
		}
	}
}

// A cutNode is one client's connection to a node. Cutting it does not affect other clients.
type cutNode struct {
	node.Node
	cut *atomic.Bool
}

func (n cutNode) Connect(ctx context.Context) error {
	if n.cut.Load() {
		return errors.New("no route to host")
	}
	return n.Node.Connect(ctx)
}

func (n cutNode) Ready() bool { return !n.cut.Load() && n.Node.Ready() }

func (n cutNode) Send(r *node.Request) {
	if n.cut.Load() {
		r.Answer(node.Answer{Vote: node.VoteNotSent, Err: errors.New("no route to host")})
		return
	}
	n.Node.Send(r)
}

// partitionableClient returns a new client, and one flag per node that cuts the connection to it.
func (c *fixture) partitionableClient() (*redlock.Client, []*atomic.Bool) {
	c.t.Helper()
	conns := make([]node.Node, len(c.nodes))
	cuts := make([]*atomic.Bool, len(c.nodes))
	for i, n := range c.nodes {
		cuts[i] = new(atomic.Bool)
		conns[i] = cutNode{n.Conn(), cuts[i]}
	}
	client, err := redlock.NewFrom(conns, nil)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { client.Close() })
	return client, cuts
}

// For every pair of node subsets that two clients can reach, at most one client gets the lock.
func TestTheQuorumCountsUnreachableNodesToo(t *testing.T) {
	for _, count := range []int{2, 3, 4, 5} {
		withFixture(t, count, nil, func(t *testing.T, c *fixture) {
			first, firstCuts := c.partitionableClient()
			second, secondCuts := c.partitionableClient()
			both, none := 0, 0
			for seen := 0; seen < 1<<(2*count); seen += sampling.Stride() {
				unseen := [2]int{}
				for i := range count {
					for who, cuts := range [][]*atomic.Bool{firstCuts, secondCuts} {
						cut := seen>>(who*count+i)&1 == 0
						cuts[i].Store(cut)
						if cut {
							unseen[who]++
						}
					}
				}
				one, err := first.TryAcquire(t.Context(), lockName, time.Minute)
				assert.Equal(t, unseen[0] <= count-(count/2+1), err == nil, "%b: %v", seen, err)
				two, err := second.TryAcquire(t.Context(), lockName, time.Minute)
				switch {
				case one != nil && two != nil:
					both++
				case one == nil && two == nil:
					none++
					assert.True(t, err != nil && unseen[0] > 0)
				}
				for _, cut := range append(firstCuts, secondCuts...) {
					cut.Store(false)
				}
				for _, lock := range []*redlock.Lock{one, two} {
					if lock != nil {
						require.NoError(t, lock.Release(t.Context()))
					}
				}
				c.clean(0)
			}
			assert.Zero(t, both, "two holders")
			assert.Positive(t, none)
		})
	}
}

func TestEveryRoundAsksEveryNodeOnce(t *testing.T) {
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		conns := make([]node.Node, len(c.nodes))
		for i, n := range c.nodes {
			conns[i] = n.Conn()
		}
		given := slices.Clone(conns)
		client, err := redlock.NewFrom(given, nil)
		require.NoError(t, err)
		defer client.Close()
		var all sync.WaitGroup
		for i := range 100 {
			all.Go(func() {
				lock, err := client.TryAcquire(t.Context(), fmt.Sprint("job ", i), time.Minute)
				if assert.NoError(t, err) {
					assert.NoError(t, lock.Extend(t.Context(), time.Hour))
					assert.NoError(t, lock.Release(t.Context()))
				}
			})
		}
		all.Wait()
		assert.Equal(t, conns, given, "the slice stays the caller's")
		clear(given)
		_, err = client.TryAcquire(t.Context(), "after", time.Minute)
		require.NoError(t, err)

		synctest.Wait()
		for _, n := range c.nodes {
			rounds := map[string]int{}
			for _, r := range n.Commands() {
				rounds[r.Op.String()+r.Value]++
			}
			assert.Len(t, rounds, 3*100+1)
			for round, asked := range rounds {
				assert.Equal(t, 1, asked, round)
			}
		}
	})
}

func TestALockIsNotReentrant(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Minute)
		for range 3 {
			_, err := c.client.TryAcquire(t.Context(), lockName, time.Second)
			requireClass(t, redlock.ErrHeld, err)
		}
		time.Sleep(2 * time.Second)
		assert.NoError(t, lock.Err())
		assert.Equal(t, 3, c.holding(lock))
	})
}

// A cancelled call returns immediately with either a lock or an error. After an error, its keys
// must be deleted soon.
func TestCancelledAttemptLeavesNothingWheneverItIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(5)
		client := farClient(t, nodes, 0)
		for _, n := range nodes {
			n.Slow(700 * time.Microsecond)
		}
		require.NoError(t, client.Connect(ctx))
		locks := 0
		for cancelAt := time.Duration(0); cancelAt < 3*ms; cancelAt += 50 * time.Microsecond {
			start := time.Now()
			cause := errors.New("the caller had enough")
			cancelled, cancel := context.WithTimeoutCause(ctx, cancelAt, cause)
			lock, err := client.TryAcquire(cancelled, "sweep", 10*time.Second)
			cancel()
			if lock != nil {
				require.NoError(t, err)
				require.NoError(t, lock.Release(ctx))
				locks++
			} else {
				require.ErrorIs(t, err, context.DeadlineExceeded)
				require.ErrorIs(t, err, cause)
				require.NotErrorIs(t, err, redlock.ErrNoQuorum)
				require.Equal(t, cancelAt, time.Since(start))
			}
			time.Sleep(100 * ms)
			require.Zero(t, keys(nodes), "cancelled after %v", cancelAt)
		}
		require.Positive(t, locks)
	})
}
