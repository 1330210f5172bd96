package sim_test

import (
	"context"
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
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const ms = time.Millisecond

// newRecorder returns a recorder whose clock starts now.
func newRecorder() *history.Recorder {
	start := time.Now()
	return history.NewRecorder(func() time.Duration { return time.Since(start) })
}

func newCluster(t *testing.T, p *plan.Plan) (*sim.Cluster, *history.Recorder) {
	if p.TTLs == nil {
		p.TTLs = []time.Duration{time.Second}
	}
	log := newRecorder()
	c := sim.New(cluster.Setup{Plan: p, Seed: 1, Log: log, Simulated: true})
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c, log
}

// Simulation results are meaningful only if a simulated node behaves like a real node.
func TestASimulatedNodeConforms(t *testing.T) {
	redlocktest.Conform(t, func(t *testing.T) node.Node {
		c, _ := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1, Network: plan.Network{Delay: plan.Span{Min: ms / 10, Max: ms}}})
		nodes, _ := c.Client(1)
		return nodes[0]
	})
}

// ask sends one command and waits for its answer.
func ask(n node.Node, op node.Op, value string, ttl time.Duration) node.Answer {
	answer := make(chan node.Answer, 1)
	c := &node.Command{Op: op, Key: "job-1", Value: value, TTL: ttl}
	n.Send(node.NewRequest(c, 50*ms, func(a node.Answer) { answer <- a }))
	return <-answer
}

// value returns a key value in the format that clients use.
func value(client int) string { return fmt.Sprintf("%040d/%s", client, history.Owner(client)) }

func TestCanAndBeginAgreeOnUnsupportedFaults(t *testing.T) {
	c, _ := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1})
	for _, f := range plan.Faults {
		if f.On.OfClients() && f.Name != plan.ClientClockJump && f.Name != plan.ClientClockRate {
			continue // package traffic injects these faults
		}
		step := &plan.Step{Fault: f.Name, Rate: 1, By: ms, Reply: "LOADING"}
		_, err := c.Begin(step, 1)
		require.Equal(t, errors.Is(err, cluster.ErrCannot), c.Can(f.Name) != nil, f.Name)
	}
	require.ErrorIs(t, c.Can(plan.Cut), cluster.ErrCannot)
}

func TestEveryFaultHasItsDocumentedEffect(t *testing.T) {
	for fault, want := range map[string]struct {
		step   plan.Step
		during node.Vote // vote on an acquisition during the fault
		after  node.Vote // vote on another client's acquisition after the fault
	}{
		plan.Kill:          {during: node.VoteNotSent, after: node.VoteYes},
		plan.RestartForget: {during: node.VoteNotSent, after: node.VoteYes},
		plan.RestartLate:   {during: node.VoteNotSent, after: node.VoteYes},
		plan.Pause:         {during: node.VoteUnknown, after: node.VoteForeign}, // the first SET executes when the fault ends
		plan.Partition:     {during: node.VoteUnknown, after: node.VoteYes},
		plan.DropRequest:   {during: node.VoteUnknown, after: node.VoteYes},
		plan.DropReply:     {during: node.VoteUnknown, after: node.VoteForeign},
		plan.LateDeliver:   {step: plan.Step{By: 60 * ms}, during: node.VoteUnknown, after: node.VoteForeign},
		plan.Slow:          {step: plan.Step{By: 60 * ms}, during: node.VoteUnknown, after: node.VoteForeign},
		plan.Reset:         {during: node.VoteUnknown, after: node.VoteYes},
		plan.ErrorReply:    {step: plan.Step{Reply: "OOM"}, during: node.VoteError, after: node.VoteYes},
		plan.DiskFull:      {during: node.VoteError, after: node.VoteYes},
		plan.CutReply:      {during: node.VoteUnknown, after: node.VoteForeign},
		plan.HoldUp:        {during: node.VoteUnknown, after: node.VoteForeign}, // the first SET executes when the fault ends
		plan.Duplicate:     {during: node.VoteYes, after: node.VoteForeign},
	} {
		t.Run(fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, log := newCluster(t, &plan.Plan{Nodes: 1, Clients: 2, Network: plan.Network{Delay: plan.Span{Min: ms / 10, Max: ms}}})
				one, _ := c.Client(1)
				two, _ := c.Client(2)
				step := want.step
				step.Fault, step.Nodes = fault, []int{1}
				end, err := c.Begin(&step, 1)
				require.NoError(t, err)
				require.Equal(t, want.during, ask(one[0], node.OpAcquire, value(1), time.Minute).Vote)
				time.Sleep(100 * ms)
				end()
				require.Equal(t, 1, log.Counts()[history.Seen])
				time.Sleep(100 * ms)
				require.Equal(t, want.after, ask(two[0], node.OpAcquire, value(2), time.Minute).Vote)
			})
		})
	}
}

// The client must get the reply to the original request, never the reply to its duplicate.
func TestADuplicatedRequestHasItsOwnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1, Network: plan.Network{Delay: plan.Span{Min: ms, Max: 10 * ms}, Duplicate: 1}})
		nodes, _ := c.Client(1)
		end, err := c.Begin(&plan.Step{Fault: plan.Duplicate, Nodes: []int{1}}, 1)
		require.NoError(t, err)
		defer end()
		for i := range 50 {
			require.Equal(t, node.VoteYes, ask(nodes[0], node.OpAcquire, value(i+1), time.Minute).Vote)
			require.Equal(t, node.VoteYes, ask(nodes[0], node.OpRelease, value(i+1), 0).Vote)
			time.Sleep(20 * ms) // wait for the duplicate of the SET
			require.Equal(t, i+1, log.Counts()[history.Deleted])
			_ = ask(nodes[0], node.OpRelease, value(i+1), 0) // the duplicate may have set the key again
		}
	})
}

func TestDataLossAndClockFaultsRemoveKeysAndAreRecorded(t *testing.T) {
	for _, step := range []plan.Step{
		{Fault: plan.Flush}, {Fault: plan.ClockJump, By: time.Hour},
		{Fault: plan.RestartForget}, {Fault: plan.ClockRate, Rate: 1e6},
	} {
		t.Run(step.Fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, log := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1})
				nodes, _ := c.Client(1)
				require.Equal(t, node.VoteYes, ask(nodes[0], node.OpAcquire, value(1), time.Minute).Vote)
				kept := lastKept(log)
				require.InDelta(t, time.Minute, kept.Until-kept.At, float64(ms), "keys expire in whole milliseconds")
				require.Equal(t, 1, kept.Client)

				end, err := c.Begin(&step, 1)
				require.NoError(t, err)
				time.Sleep(10 * ms)
				end()
				require.LessOrEqual(t, lastKept(log).Until, log.Now())
				require.Positive(t, log.Counts()[history.Seen])
				c.Inspect(context.Background(), []string{"job-1"})
				require.Zero(t, log.Counts()[history.Found])
			})
		})
	}
}

// The checks rely on the fault table to know which faults lose keys.
func TestTheFaultTableSaysWhichServerFaultsLoseALock(t *testing.T) {
	for _, f := range plan.Faults {
		if f.On != plan.Servers || sim.Can(f.Name) != nil {
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				step := f.Step(time.Second)
				c, log := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1, Names: 1, Steps: []plan.Step{step}})
				nodes, _ := c.Client(1)
				require.Equal(t, node.VoteYes, ask(nodes[0], node.OpAcquire, value(1), time.Minute).Vote)
				end, err := c.Begin(&step, 1)
				require.NoError(t, err)
				end()

				c.Inspect(t.Context(), []string{"job-1"})
				keepsLocks := plan.LossOf(f.Name) == plan.NoLoss || plan.LossOf(f.Name) == plan.LossOfCounters
				require.Equal(t, keepsLocks, log.Counts()[history.Found] == 1)
			})
		})
	}
}

func lastKept(log *history.Recorder) (last history.Event) {
	for _, e := range log.Events() {
		if e.Kind == history.Kept {
			last = e
		}
	}
	return last
}

func TestAConnectionDeliversMessagesInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newCluster(t, &plan.Plan{Nodes: 1, Clients: 1, Network: plan.Network{Delay: plan.Span{Min: ms / 10, Max: 10 * ms}}})
		nodes, _ := c.Client(1)
		for i := range 50 {
			answers := make(chan node.Answer, 2)
			send := func(op node.Op, ttl time.Duration) {
				c := &node.Command{Op: op, Key: "job-1", Value: value(i), TTL: ttl}
				nodes[0].Send(node.NewRequest(c, 50*ms, func(a node.Answer) { answers <- a }))
			}
			send(node.OpAcquire, time.Minute)
			time.Sleep(ms / 10)
			send(node.OpRelease, 0)
			require.Equal(t, node.VoteYes, (<-answers).Vote, "the SET")
			require.Equal(t, node.VoteYes, (<-answers).Vote, "the DEL after it")
		}
	})
}

func TestAClientGetsOnlyItsConfiguredNodes(t *testing.T) {
	c, _ := newCluster(t, &plan.Plan{Nodes: 5, Clients: 2, Members: [][]int{{1, 2}, nil}})
	one, _ := c.Client(1)
	two, _ := c.Client(2)
	require.Len(t, one, 2)
	require.Len(t, two, 5)
	require.Equal(t, "node-2", one[1].String())
}
