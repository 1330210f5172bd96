package sim_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/node"
)

// Every backend that supports the disk-full fault must reply like a real Redis server with a full
// disk.
func TestAFullDiskRefusesWritesAndNothingElse(t *testing.T) {
	t.Run("process", func(t *testing.T) {
		process.Need(t)
		fillTheDisk(t, func(s cluster.Setup) (cluster.Cluster, error) { return cluster.NewProcess(s, nil) })
	})
	t.Run("embedded", func(t *testing.T) { fillTheDisk(t, cluster.NewEmbedded) })
	t.Run("sim", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			fillTheDisk(t, func(s cluster.Setup) (cluster.Cluster, error) { return sim.New(s), nil })
		})
	})
}

func fillTheDisk(t *testing.T, start func(cluster.Setup) (cluster.Cluster, error)) {
	log := newRecorder()
	c, err := start(cluster.Setup{Plan: &plan.Plan{Nodes: 1, Clients: 1, TTLs: []time.Duration{time.Hour}}, Log: log})
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Close()) }()
	nodes, _ := c.Client(1)
	n := nodes[0]
	defer n.Close()
	require.NoError(t, n.Connect(t.Context()))
	send := func(op node.Op, value string, ttl time.Duration) string {
		answers := make(chan node.Answer, 1)
		n.Send(node.NewRequest(&node.Command{Op: op, Key: "job-1", Value: value, TTL: ttl}, time.Minute, func(a node.Answer) { answers <- a }))
		a := <-answers
		return fmt.Sprint(a.Vote)
	}
	one, two := value(1), value(2)
	require.Equal(t, "yes", send(node.OpAcquire, one, time.Hour))
	step := plan.Step{Fault: plan.DiskFull, Nodes: []int{1}}
	for range 2 { // the fault must also work a second time
		end, err := c.Begin(&step, 1)
		require.NoError(t, err)
		for _, test := range []struct {
			what string
			op   node.Op
			by   string
			ttl  time.Duration
			want node.Vote
		}{
			{"a SET, also of a key that another has", node.OpAcquire, two, time.Hour, node.VoteError},
			{"another's release finds the key", node.OpRelease, two, 0, node.VoteForeign},
			{"another's extension finds the key", node.OpExtend, two, 2 * time.Hour, node.VoteForeign},
			{"an extension", node.OpExtend, one, 2 * time.Hour, node.VoteError},
			{"an extension for less than is left", node.OpExtend, one, time.Second, node.VoteYes},
			{"a release", node.OpRelease, one, 0, node.VoteError},
			{"a look", node.OpLook, "", 0, node.VoteForeign},
		} {
			require.Equal(t, fmt.Sprint(test.want), send(test.op, test.by, test.ttl), test.what)
		}
		end()
		require.Positive(t, log.Counts()[history.Seen])
		require.Zero(t, log.Counts()[history.Heal], "an error of healing")
	}
	require.Equal(t, "yes", send(node.OpRelease, one, 0))
}

func TestTheURLBackendRejectsDiskFull(t *testing.T) {
	require.True(t, errors.Is(cluster.CanURLs(plan.DiskFull), cluster.ErrCannot))
}
