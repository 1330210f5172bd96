package tests

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	fences      = "redlock:fences"
	jobsCounter = 248 // CRC-32 of "job", modulo 4,096
)

// counters returns each node's fencing counter for the name "job".
func counters(nodes []*redlocktest.Node) []int64 {
	numbers := make([]int64, len(nodes))
	for i, n := range nodes {
		numbers[i] = n.Fence(fences, jobsCounter)
	}
	return numbers
}

// raise raises a node's counter for the name "job", as another client may have done.
func raise(n *redlocktest.Node, to int64) {
	c := &node.Command{Op: node.OpRaise, Fences: fences, Stripe: jobsCounter, Fence: to}
	conn := n.Conn()
	defer conn.Close()
	conn.Send(node.NewRequest(c, time.Second, func(node.Answer) {}))
}

// withFencing runs test in a bubble, with a client that has Options.Fencing.
func withFencing(t *testing.T, count int, opts redlock.Options, test func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(count)
		opts.Fencing = true
		test(t, redlocktest.NewClient(t, nodes, &opts), nodes)
	})
}

func job(t *testing.T, client *redlock.Client) *redlock.Lock {
	t.Helper()
	lock, err := client.TryAcquire(t.Context(), "job", time.Minute)
	require.NoError(t, err)
	return lock
}
