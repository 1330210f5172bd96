//go:build go1.25

package tests

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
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
		}, caseTimeout, redlock.ErrNoQuorum},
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
				continue // does not wait for a timeout
			}
			t.Run(name+", "+fault, func(t *testing.T) {
				inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
					lose(c.nodes[0])
					lose(c.nodes[1])
					ctx, cancel := end.ctx(t)
					defer cancel()
					assert.Equal(t, end.after, caseTakes(func() {
						lock, err := c.client.TryAcquire(ctx, caseKey, 3*time.Minute)
						assert.Nil(t, lock)
						requireClass(t, end.class, err)
						require.ErrorIs(t, err, end.class)
					}))
					c.clean(2 * caseTimeout)
					caseLock(t, c.contender("next"), time.Minute)
				})
			})
		}
	}
}

// A queueNode is a connection that is still being made: requests wait in it.
type queueNode struct {
	node.Node
	waiting []*node.Request
}

func (n *queueNode) Send(r *node.Request) { n.waiting = append(n.waiting, r) }

func (n *queueNode) open() {
	for _, r := range n.waiting {
		n.Node.Send(r)
	}
	n.waiting = nil
}

// The best undo is one of what was never sent.
func TestASetThatWasNotSentIsWithdrawn(t *testing.T) {
	for name, end := range map[string]func(c *fieldCase, lock *redlock.Lock){
		"release": func(c *fieldCase, lock *redlock.Lock) { require.NoError(c.t, lock.Release(c.t.Context())) },
		"undo":    nil, // the attempt fails
	} {
		t.Run(name, func(t *testing.T) {
			inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
				slow := &queueNode{Node: c.nodes[2].Conn()}
				client, err := redlock.NewFrom([]node.Node{c.nodes[0].Conn(), c.nodes[1].Conn(), slow}, nil)
				require.NoError(t, err)
				defer client.Close()
				if end == nil {
					occupy("holder", time.Hour, c.nodes[:2]...)
					_, err = client.TryAcquire(t.Context(), caseKey, time.Minute)
					requireClass(t, redlock.ErrHeld, err)
				} else {
					end(c, caseLock(t, client, time.Minute))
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

func TestAFailedAttemptIsUndoneWhereverItMayBe(t *testing.T) {
	for fault, lose := range lostReplies {
		t.Run(fault, func(t *testing.T) {
			inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
				foreign := occupy("other", time.Minute, c.nodes[1])
				lose(c.nodes[2])
				_, err := c.client.TryAcquire(t.Context(), caseKey, time.Second)
				if err == nil {
					t.Skip("settled: it has the lock on the second try")
				}
				time.Sleep(2 * caseTimeout)
				synctest.Wait()
				assert.Zero(t, c.nodes[0].Len())
				assert.Zero(t, c.nodes[2].Len())
				value, _, _ := c.nodes[1].Get(caseKey)
				assert.Equal(t, foreign, value)
			})
		})
	}
}

// The release of the first attempt does not reach the node, so the second finds
// a key of its own client.
func TestAnAttemptIsNotBlockedByTheOneBefore(t *testing.T) {
	for name, retry := range map[string]func(ctx context.Context, c *redlock.Client) (*redlock.Lock, error){
		"TryAcquire": func(ctx context.Context, c *redlock.Client) (*redlock.Lock, error) {
			return c.TryAcquire(ctx, caseKey, time.Minute)
		},
		"Acquire": func(ctx context.Context, c *redlock.Client) (*redlock.Lock, error) {
			return c.Acquire(ctx, caseKey, time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			var trace caseTrace
			inFieldCase(t, 3, &redlock.Options{Trace: trace.hooks()}, func(t *testing.T, c *fieldCase) {
				first := c.nodes[0]
				c.nodes[1].Down()
				c.nodes[2].Down()
				first.DropReplies(1)
				time.AfterFunc(caseTimeout-1, first.Down)
				_, err := c.client.TryAcquire(t.Context(), caseKey, time.Minute)
				requireClass(t, redlock.ErrNoQuorum, err)
				require.Equal(t, 1, first.Len(), "the orphan")
				require.Zero(t, first.Count(node.OpRelease))

				first.Up()
				c.nodes[1].Up()
				var lock *redlock.Lock
				took := caseTakes(func() { lock, err = retry(t.Context(), c.client) })
				require.NoError(t, err)
				assert.Less(t, took, caseTimeout)
				assert.GreaterOrEqual(t, c.holding(lock), 2)
				for _, err := range trace.attempts {
					assert.False(t, errors.Is(err, redlock.ErrHeld), "%v", err)
				}
			})
		})
	}
}
