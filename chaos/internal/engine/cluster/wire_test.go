package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/node"
)

func TestAWithdrawnRequestLeavesItsPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		log := history.NewRecorder(func() time.Duration { return time.Since(start) })
		network := plan.Network{Delay: plan.Span{Min: time.Millisecond, Max: time.Millisecond}}
		c, err := NewWire(Setup{Plan: &plan.Plan{Nodes: 1, Clients: 1, Network: network}, Log: log, Simulated: true})
		require.NoError(t, err)
		defer c.Close()
		nodes, _ := c.Client(1)
		n := nodes[0]
		defer n.Close()
		require.NoError(t, n.Connect(t.Context()))
		votes := make([][]node.Vote, 4)
		acquire := func(i int, key string) *node.Request {
			command := &node.Command{Op: node.OpAcquire, Key: key, Value: history.Owner(i + 1), TTL: time.Minute}
			r := node.NewRequest(command, time.Second, func(a node.Answer) { votes[i] = append(votes[i], a.Vote) })
			n.Send(r)
			return r
		}

		acquire(0, "held")
		time.Sleep(10 * time.Second) // on an idle connection, requests queue behind a PING
		withdrawn := acquire(1, "free")
		acquire(2, "held")
		acquire(3, "free")
		synctest.Wait()
		require.True(t, withdrawn.Withdraw(node.ErrWithdrawn))
		time.Sleep(time.Second)
		synctest.Wait()
		require.Equal(t, [][]node.Vote{{node.VoteYes}, {node.VoteNotSent}, {node.VoteForeign}, {node.VoteYes}}, votes)
	})
}
