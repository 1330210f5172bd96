package tests

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
)

func TestAnAttemptThatTimedOutLeavesNothing(t *testing.T) {
	type ending struct {
		ctx   func(t *testing.T) (context.Context, context.CancelFunc)
		after time.Duration
		class error
	}
	for name, end := range map[string]ending{
		"node timeout": {func(t *testing.T) (context.Context, context.CancelFunc) {
			return context.WithCancel(t.Context())
		}, nodeTimeout, redlock.ErrNoQuorum},
		"deadline": {func(t *testing.T) (context.Context, context.CancelFunc) {
			return context.WithTimeout(t.Context(), 10*time.Millisecond)
		}, 10 * time.Millisecond, context.DeadlineExceeded},
		"cancelled": {func(t *testing.T) (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(20*time.Millisecond, cancel)
			return ctx, cancel
		}, 20 * time.Millisecond, context.Canceled},
	} {
		for fault, lose := range lostReplies {
			if strings.Contains(fault, "breaks") {
				continue // this fault fails the request before any timeout
			}
			t.Run(name+", "+fault, func(t *testing.T) {
				withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
					lose(c.nodes[0])
					lose(c.nodes[1])
					ctx, cancel := end.ctx(t)
					defer cancel()
					assert.Equal(t, end.after, durationOf(func() {
						lock, err := c.client.TryAcquire(ctx, lockName, 3*time.Minute)
						assert.Nil(t, lock)
						requireClass(t, end.class, err)
						require.ErrorIs(t, err, end.class)
					}))
					c.clean(2 * nodeTimeout)
					mustAcquire(t, c.contender("next"), time.Minute)
				})
			})
		}
	}
}

// A connectingNode holds back all requests until open is called, like a pending connection.
type connectingNode struct {
	node.Node
	waiting []*node.Request
}

func (n *connectingNode) Send(r *node.Request) { n.waiting = append(n.waiting, r) }

func (n *connectingNode) open() {
	for _, r := range n.waiting {
		n.Node.Send(r)
	}
	n.waiting = nil
}

// A release or rollback withdraws a SET that is still waiting for its connection.
func TestASetThatWasNotSentIsWithdrawn(t *testing.T) {
	for name, end := range map[string]func(c *fixture, lock *redlock.Lock){
		"release":  func(c *fixture, lock *redlock.Lock) { require.NoError(c.t, lock.Release(c.t.Context())) },
		"rollback": nil, // the attempt fails
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				slow := &connectingNode{Node: c.nodes[2].Conn()}
				client, err := redlock.NewFrom([]node.Node{c.nodes[0].Conn(), c.nodes[1].Conn(), slow}, nil)
				require.NoError(t, err)
				defer client.Close()
				if end == nil {
					occupy("holder", time.Hour, c.nodes[:2]...)
					_, err = client.TryAcquire(t.Context(), lockName, time.Minute)
					requireClass(t, redlock.ErrHeld, err)
				} else {
					end(c, mustAcquire(t, client, time.Minute))
				}
				time.Sleep(10 * time.Millisecond)
				slow.open()
				time.Sleep(time.Second)
				slow.open()
				assert.Zero(t, c.nodes[2].Count(node.OpAcquire))
				assert.Zero(t, c.nodes[2].Len())
			})
		})
	}
}

func TestAFailedAttemptIsRolledBackOnNodesThatDidNotReply(t *testing.T) {
	for fault, lose := range lostReplies {
		t.Run(fault, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				foreign := occupy("other", time.Minute, c.nodes[1])
				lose(c.nodes[2])
				_, err := c.client.TryAcquire(t.Context(), lockName, time.Second)
				if err == nil {
					t.Skip("settled: it has the lock on the second try")
				}
				time.Sleep(2 * nodeTimeout)
				synctest.Wait()
				assert.Zero(t, c.nodes[0].Len())
				assert.Zero(t, c.nodes[2].Len())
				value, _, _ := c.nodes[1].Get(lockName)
				assert.Equal(t, foreign, value)
			})
		})
	}
}

// The rollback of the first attempt does not reach the node, so the second attempt finds a key of
// its own client.
func TestAnAttemptIsNotBlockedByTheOneBefore(t *testing.T) {
	for name, retry := range map[string]func(ctx context.Context, c *redlock.Client) (*redlock.Lock, error){
		"TryAcquire": func(ctx context.Context, c *redlock.Client) (*redlock.Lock, error) {
			return c.TryAcquire(ctx, lockName, time.Minute)
		},
		"Acquire": func(ctx context.Context, c *redlock.Client) (*redlock.Lock, error) {
			return c.Acquire(ctx, lockName, time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			var trace traceLog
			withFixture(t, 3, &redlock.Options{Trace: trace.hooks()}, func(t *testing.T, c *fixture) {
				first := c.nodes[0]
				c.nodes[1].Down()
				c.nodes[2].Down()
				first.DropReplies(1)
				time.AfterFunc(nodeTimeout-1, first.Down)
				_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
				requireClass(t, redlock.ErrNoQuorum, err)
				require.Equal(t, 1, first.Len(), "the orphan")
				require.Zero(t, first.Count(node.OpRelease))

				first.Up()
				c.nodes[1].Up()
				var lock *redlock.Lock
				took := durationOf(func() { lock, err = retry(t.Context(), c.client) })
				require.NoError(t, err)
				assert.Less(t, took, nodeTimeout)
				assert.GreaterOrEqual(t, c.holding(lock), 2)
				for _, err := range trace.attempts {
					assert.False(t, errors.Is(err, redlock.ErrHeld), "%v", err)
				}
			})
		})
	}
}

// Every reply takes longer than the default NodeTimeout, so the distant client never gets the lock.
func TestAClientThatIsTooFarAwayDoesNotBlockOthers(t *testing.T) {
	sampling.SkipIfReduced(t)
	try := func(ctx context.Context, client *redlock.Client, _ ...redlock.CallOption) error {
		time.Sleep(500 * time.Millisecond)
		return client.TryDo(context.WithoutCancel(ctx), lockName, time.Minute, mustNotRun)
	}
	for name, c := range map[string]struct {
		call      waitingCall
		callers   int
		roundTrip time.Duration
	}{
		"it waits":                     {call: waitForLock, callers: 1, roundTrip: 80 * time.Millisecond},
		"it tries twice a second":      {call: try, callers: 1, roundTrip: 80 * time.Millisecond},
		"many callers poll":            {call: waitingCalls["Polling"], callers: 10, roundTrip: 80 * time.Millisecond},
		"its connections are replaced": {call: waitForLock, callers: 1, roundTrip: 800 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
				healthy := newNetwork(t, servers, time.Millisecond, 0).client(t, nil)
				distant := newNetwork(t, servers, c.roundTrip, 0).client(t, nil)
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()

				var callers sync.WaitGroup
				for range c.callers {
					callers.Go(func() {
						for ctx.Err() == nil {
							assert.ErrorIs(t, c.call(ctx, distant), redlock.ErrNoQuorum)
						}
					})
				}
				assert.LessOrEqual(t, shareOfFailedTries(ctx, healthy), 0.2)

				callers.Wait()
				time.Sleep(time.Second)
				for _, server := range servers {
					assert.Empty(t, server.Keys())
				}
			})
		})
	}
}

// shareOfFailedTries makes client try the lock at short intervals until ctx ends.
func shareOfFailedTries(ctx context.Context, client *redlock.Client) float64 {
	var tries, failures float64
	for ; ctx.Err() == nil; time.Sleep(70 * time.Millisecond) {
		tries++
		if client.TryDo(ctx, lockName, time.Minute, nothing) != nil {
			failures++
		}
	}
	return failures / tries
}
