package sim_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/node"
)

// acquireFenced sets the key of a client for 1 s and returns the node's answer.
func acquireFenced(n node.Node, client int) node.Answer {
	answer := make(chan node.Answer, 1)
	c := &node.Command{Op: node.OpAcquire, Key: "job-1", Value: value(client), TTL: time.Second, Fences: "fences", Fence: 1}
	n.Send(node.NewRequest(c, 50*ms, func(a node.Answer) { answer <- a }))
	return <-answer
}

func TestAStaleRestartRestoresEarlierKeysAndCounters(t *testing.T) {
	// Client 1 holds the key from 0 to 100 ms, and client 2 from then on.
	for name, test := range map[string]struct {
		killed, snapshot time.Duration
		value            string
		left             time.Duration
		nextFence        int64
	}{
		"before the first command": {killed: 200 * ms, snapshot: -ms, nextFence: 1},
		"a released key returns":   {killed: 200 * ms, snapshot: 50 * ms, value: value(1), left: 790 * ms, nextFence: 2},
		"the latest state":         {killed: 200 * ms, snapshot: 150 * ms, value: value(2), left: 890 * ms, nextFence: 3},
		"an expired key is gone":   {killed: 995 * ms, snapshot: 50 * ms, nextFence: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				step := plan.Step{Fault: plan.RestartStale, By: test.killed - test.snapshot}
				c, _ := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1, Steps: []plan.Step{step}})
				n := reporting(c)
				acquireFenced(n, 1)
				time.Sleep(100 * ms)
				ask(n, node.OpRelease, value(1), 0)
				acquireFenced(n, 2)
				time.Sleep(test.killed - 100*ms)
				restart(t, c, step)

				found := ask(n, node.OpLook, "", 0)
				require.Equal(t, test.value, found.Value)
				require.Equal(t, test.left, found.Left)
				time.Sleep(time.Second)
				require.Equal(t, test.nextFence, acquireFenced(n, 3).Fence)
			})
		})
	}
}
