package tests

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A queueCase records how several callers, of one client or of many, take turns at one lock.
type queueCase struct {
	nodes     []*redlocktest.Node
	nodesFail bool // tolerate ErrNoQuorum from Release

	mu      sync.Mutex
	order   []int         // the callers, in the order in which they got the lock
	holders int           // number of current holders
	longest time.Duration // the longest wait for the lock
}

// oneWay is the latency of a request, and also of a reply, in a queueCase.
const oneWay = time.Millisecond

// client returns a new client whose requests take oneWay to reach the nodes.
func (c *queueCase) client(t *testing.T, opts *redlock.Options) *redlock.Client {
	conns := make([]node.Node, len(c.nodes))
	for i, n := range c.nodes {
		conns[i] = far{n.Conn(), oneWay}
	}
	client, err := redlock.NewFrom(conns, opts)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// take waits for the lock, holds it, and releases it.
func (c *queueCase) take(ctx context.Context, t *testing.T, caller int, client *redlock.Client, hold time.Duration) {
	began := time.Now()
	lock, err := client.Acquire(ctx, lockName, time.Minute)
	if ctx.Err() != nil && err != nil {
		return
	}
	if !assert.NoError(t, err) {
		return
	}
	c.mu.Lock()
	c.order = append(c.order, caller)
	c.holders++
	assert.Equal(t, 1, c.holders, "holders at once")
	c.longest = max(c.longest, time.Since(began))
	c.mu.Unlock()
	time.Sleep(hold)
	c.mu.Lock()
	c.holders--
	c.mu.Unlock()
	if err := lock.Release(context.WithoutCancel(ctx)); !c.nodesFail || !errors.Is(err, redlock.ErrNoQuorum) {
		assert.NoError(t, err)
	}
}

// queue runs take in a new goroutine, and sleeps until that caller has had time to join the queue.
func (c *queueCase) queue(ctx context.Context, t *testing.T, all *sync.WaitGroup, caller int, client *redlock.Client, hold time.Duration) {
	all.Go(func() { c.take(ctx, t, caller, client, hold) })
	time.Sleep(10 * oneWay)
}

// grants returns the number of acquisitions so far.
func (c *queueCase) grants() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.order)
}

// lead returns the index of the first node that has a waiter, or -1.
func (c *queueCase) lead() int {
	return slices.IndexFunc(c.nodes, func(n *redlocktest.Node) bool { return len(n.Waiting(lockName)) > 0 })
}

// assertNothingLeft asserts that no node has a key or a waiter one second from now.
func (c *queueCase) assertNothingLeft(t *testing.T) {
	t.Helper()
	time.Sleep(time.Second)
	for _, n := range c.nodes {
		assert.Zero(t, n.Len(), "keys of %s", n)
		assert.Empty(t, n.Waiting(lockName), "who waits at %s", n)
	}
}

// commands returns the mean number of commands that a node has received.
func (c *queueCase) commands() float64 {
	sent := 0
	for _, n := range c.nodes {
		sent += len(n.Commands())
	}
	return float64(sent) / float64(len(c.nodes))
}

func withQueueCase(t *testing.T, count int, test func(t *testing.T, c *queueCase)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &queueCase{nodes: redlocktest.Nodes(count)}
		for _, n := range c.nodes {
			n.Slow(oneWay)
		}
		test(t, c)
	})
}

// checkWaiterGivesUp acquires the lock with the first client. It queues a waiter of the second
// client, and behind it a waiter of a new client. It cancels the first waiter at the given time
// after the release, and checks that the second waiter gets the lock promptly. The optional
// function runs just before the release.
func (c *queueCase) checkWaiterGivesUp(t *testing.T, holds, waits *redlock.Client, after time.Duration, meanwhile func()) {
	t.Helper()
	holder, err := holds.Acquire(t.Context(), lockName, time.Minute)
	require.NoError(t, err)
	impatient, cancel := context.WithCancel(t.Context())
	defer cancel()
	var all sync.WaitGroup
	c.queue(impatient, t, &all, 1, waits, 0)
	c.queue(t.Context(), t, &all, 2, c.client(t, nil), 0)
	if meanwhile != nil {
		meanwhile()
	}
	time.AfterFunc(after, cancel)
	released := time.Now()
	require.NoError(t, holder.Release(t.Context()))
	all.Wait()
	assert.Equal(t, []int{2}, c.order)
	assert.Less(t, time.Since(released), 50*time.Millisecond)
	c.assertNothingLeft(t)
}

// An instantQueueNode answers every node.OpQueue immediately with a fixed answer, and counts them.
type instantQueueNode struct {
	node.Node
	asked  *atomic.Int64
	answer node.Answer
}

func (n instantQueueNode) Send(r *node.Request) {
	if r.Op != node.OpQueue {
		n.Node.Send(r)
		return
	}
	n.asked.Add(1)
	if r.Begin() {
		r.Answer(n.answer)
	}
}

// wrappedClient is like queueCase.client, but passes the connection to each node through wrap.
func (c *queueCase) wrappedClient(t *testing.T, wrap func(i int, conn node.Node) node.Node) *redlock.Client {
	conns := make([]node.Node, len(c.nodes))
	for i, n := range c.nodes {
		conns[i] = far{wrap(i, n.Conn()), oneWay}
	}
	client, err := redlock.NewFrom(conns, nil)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// queueNode returns the index of the node on which clients queue if they use the default node
// names.
func (c *queueCase) queueNode(t *testing.T) int {
	holder := mustAcquire(t, c.client(t, nil), time.Minute)
	var waiter sync.WaitGroup
	c.queue(t.Context(), t, &waiter, 0, c.client(t, nil), 0)
	i := c.lead()
	require.NoError(t, holder.Release(t.Context()))
	waiter.Wait()
	c.order = nil
	return i
}
