package sim_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// withFault calls test in a bubble, with the link to a server on which the step's fault has begun.
func withFault(t *testing.T, step plan.Step, test func(t *testing.T, n node.Node, end func())) {
	synctest.Test(t, func(t *testing.T) {
		c := sim.New(cluster.Setup{Plan: &plan.Plan{Nodes: 1, Clients: 1, TTLs: []time.Duration{time.Hour}}, Log: newRecorder()})
		defer c.Close()
		nodes, _ := c.Client(1)
		defer nodes[0].Close()

		end, err := c.Begin(&step, 1)
		require.NoError(t, err)
		test(t, nodes[0], end)
	})
}

// setKey returns the error of an acquisition on n.
func setKey(n node.Node) error {
	errs := make(chan error, 1)
	command := &node.Command{Op: node.OpAcquire, Key: "job-1", Value: value(1), TTL: time.Hour}
	n.Send(node.NewRequest(command, 50*time.Millisecond, func(a node.Answer) { errs <- a.Err }))
	return <-errs
}

func TestClientsClassifyErrorsAsThoseOfRedis(t *testing.T) {
	type class struct{ transient, reply, loading bool }
	for _, test := range []struct {
		step plan.Step
		want class
	}{
		{plan.Step{Fault: plan.Kill}, class{transient: true}},
		{plan.Step{Fault: plan.Reset}, class{transient: true}},
		{plan.Step{Fault: plan.ErrorReply, Reply: "LOADING"}, class{transient: true, reply: true, loading: true}},
		{plan.Step{Fault: plan.ErrorReply, Reply: "OOM"}, class{reply: true}},
		{plan.Step{Fault: plan.DiskFull}, class{reply: true}},
	} {
		withFault(t, test.step, func(t *testing.T, n node.Node, _ func()) {
			err := setKey(n)
			got := class{transient: redisnode.IsTransient(err), reply: redisnode.IsReply(err), loading: redisnode.IsLoading(err)}
			require.Equal(t, test.want, got, "%s: %v", test.step.Fault, err)
		})
	}
}

func TestARedialWaitsForASilentServer(t *testing.T) {
	for _, fault := range []string{plan.Pause, plan.Partition, plan.HoldUp} {
		withFault(t, plan.Step{Fault: fault}, func(t *testing.T, n node.Node, end func()) {
			require.NoError(t, n.Connect(t.Context()), "%s: the connection has not ended yet", fault)
			require.ErrorIs(t, setKey(n), node.ErrTimeout, fault)

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			require.ErrorIs(t, n.Connect(ctx), context.DeadlineExceeded, fault)

			began := time.Now()
			time.AfterFunc(time.Second, end)
			require.NoError(t, n.Connect(t.Context()), fault)
			require.InDelta(t, time.Second, time.Since(began), float64(time.Millisecond), fault)
		})
	}
}

// The check Graces cannot demand this by itself, because a history does not say whether its clients have the rule
// Away. The test therefore shows it each period of loading as a part of the restart.
func TestTheGraceCountsFromTheEndOfLoading(t *testing.T) {
	maker, _ := catalog.Named("long-holds")
	for seed := range uint64(3) {
		p := maker.Make(seed, 3)
		p.Steps = nil
		for at := 2 * time.Second; at < p.Length-8*time.Second; at += 7 * time.Second {
			all := []int{1, 2, 3}
			p.Steps = append(p.Steps,
				plan.Step{Fault: plan.Kill, Nodes: all, At: at, For: 600 * time.Millisecond},
				plan.Step{Fault: plan.ErrorReply, Reply: "LOADING", Nodes: all, At: at + 500*time.Millisecond, For: 2500 * time.Millisecond},
			)
		}
		require.NoError(t, p.Validate())

		var h *history.History
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { h = sim.Run(t, &p, seed) })
		require.Zero(t, plancheck.NewChecker(h).Undone(), "seed %d", seed)

		for i := range h.Events {
			if e := &h.Events[i]; e.Fault == plan.ErrorReply {
				e.Fault = plan.Kill
			}
		}
		require.Zero(t, plancheck.NewChecker(h).Graces(), "seed %d", seed)
	}
}
