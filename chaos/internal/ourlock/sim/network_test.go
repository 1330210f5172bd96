package sim_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/internal/testkit/race"
	"github.com/quorumlock/redlock/node"
)

func TestHealNetworkSuspendsMessageLoss(t *testing.T) {
	for name, start := range map[string]func(cluster.Setup) (cluster.Cluster, error){
		"sim":  func(s cluster.Setup) (cluster.Cluster, error) { return sim.New(s), nil },
		"wire": cluster.NewWire,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &plan.Plan{Nodes: 1, Clients: 1, Network: plan.Network{DropRequest: 1, DropReply: 1}}
				c, err := start(cluster.Setup{Plan: p, Seed: 1, Log: newRecorder(), Simulated: true})
				require.NoError(t, err)
				defer func() { require.NoError(t, c.Close()) }()
				healer, ok := c.(cluster.NetworkHealer)
				require.True(t, ok)

				resume := healer.HealNetwork()
				nodes, _ := c.Client(1)
				defer func() { require.NoError(t, nodes[0].Close()) }()
				require.NoError(t, nodes[0].Connect(t.Context()))
				require.Equal(t, node.VoteYes, ask(nodes[0], node.OpAcquire, value(1), time.Minute).Vote)

				resume()
				require.Equal(t, node.VoteUnknown, ask(nodes[0], node.OpRelease, value(1), 0).Vote)
			})
		})
	}
}

// The liveness check applies after healing. This test requires progress during message loss.
func TestLocksAreGrantedOnALossyNetwork(t *testing.T) {
	if testing.Short() || race.Enabled {
		t.Skip("a long simulation, which .ci/soak runs without -short and the race detector")
	}
	for name, run := range map[string]func(*testing.T, *plan.Plan, uint64) *history.History{
		"sim": sim.Run, "wire": sim.RunWire,
	} {
		t.Run(name, func(t *testing.T) {
			maker, _ := catalog.Named("network")
			p := maker.Make(1, 3)
			attack := p.Length
			p.Length += 30 * time.Second // extra time in which only the network's random faults are active
			grants := 0
			for _, b := range run(t, &p, 1).Intervals().HoldIntervals {
				if b.From > attack && b.From < p.Length {
					grants++
				}
			}
			t.Logf("%d grants", grants)
			require.GreaterOrEqual(t, grants, 30)
		})
	}
}
