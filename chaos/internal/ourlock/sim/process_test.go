package sim_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/node"
)

// restart takes node 1 down for 10 ms.
func restart(t *testing.T, c *sim.Cluster, step plan.Step) {
	t.Helper()
	end, err := c.Begin(&step, 1)
	require.NoError(t, err)
	time.Sleep(10 * ms)
	end()
}

// reporting returns a new connection to node 1 that reports the uptime.
func reporting(c *sim.Cluster) node.Node {
	nodes, _ := c.Client(1)
	nodes[0].(node.UptimeReporter).ReportUptime()
	return nodes[0]
}

func TestEveryRestartResetsTheUptimeWhichIsAtMostASecondTooLow(t *testing.T) {
	for _, fault := range []string{plan.Kill, plan.RestartForget, plan.RestartLate, plan.RestartStale} {
		t.Run(fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1})
				n := reporting(c)
				before := ask(n, node.OpLook, "", 0)
				require.Greater(t, before.Uptime, time.Hour)
				lowest, highest := time.Hour, time.Duration(0)
				for range 100 {
					restart(t, c, plan.Step{Fault: fault})
					time.Sleep(3 * time.Second)
					after := ask(n, node.OpLook, "", 0)
					require.NotEqual(t, before.RunID, after.RunID)
					before, lowest, highest = after, min(lowest, after.Uptime), max(highest, after.Uptime)
				}
				require.Equal(t, 2*time.Second, lowest.Truncate(ms))
				require.Equal(t, 3*time.Second, highest.Truncate(ms))
			})
		})
	}
}

func TestUptimeIsReadWhenTheCommandExecutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1})
		end, err := c.Begin(&plan.Step{Fault: plan.Slow, By: 40 * ms}, 1)
		require.NoError(t, err)
		defer end()
		for range 20 {
			restart(t, c, plan.Step{Fault: plan.RestartForget})
			require.Less(t, ask(reporting(c), node.OpLook, "", 0).Uptime, ms)
		}
	})
}
