package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/docker"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

func TestProcessBackendInjectsAndEndsServerFaults(t *testing.T) {
	process.Need(t)
	t.Parallel()
	testServerFaults(t, func(s Setup) (Cluster, error) { return NewProcess(s, nil) })
}

func TestDockerBackendInjectsAndEndsServerFaults(t *testing.T) {
	image := docker.Need(t)
	t.Parallel()
	testServerFaults(t, func(s Setup) (Cluster, error) { return NewDocker(s, []string{image}) }, serverFault{plan.Cut, true})
}

type serverFault struct {
	name     string
	keepsKey bool
}

// testServerFaults injects each fault into a node that holds a lock, and checks whether a
// second client can acquire the lock after the node has recovered.
func testServerFaults(t *testing.T, start func(Setup) (Cluster, error), extra ...serverFault) {
	began := time.Now()
	log := history.NewRecorder(func() time.Duration { return time.Since(began) })
	c, err := start(Setup{Plan: &plan.Plan{Nodes: 1, Clients: 1, Names: 1}, Log: log})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	require.Regexp(t, `^(Redis|Valkey) \d`, Servers(c, 1)[0])
	acquire := func() error {
		nodes, clock := c.Client(1)
		client, err := redlock.NewFrom(nodes, &redlock.Options{Clock: clock, NodeTimeout: time.Minute, ConnectTimeout: time.Minute})
		require.NoError(t, err)
		t.Cleanup(func() { client.Close() })
		_, err = client.TryAcquire(context.Background(), plan.NameOf(1), time.Hour)
		return err
	}
	require.NoError(t, acquire())

	faults := []serverFault{
		{plan.Kill, true}, {plan.Pause, true}, {plan.NoScript, true},
		{plan.RestartLate, false}, {plan.Flush, false}, {plan.Evict, false},
	}
	if c.Can(plan.ClockJump) == nil { // needs a C compiler
		faults = append(faults, serverFault{plan.ClockJump, false})
	}
	for i, fault := range append(faults, extra...) {
		end, err := c.Begin(&plan.Step{Fault: fault.name, By: 2 * time.Hour}, 1)
		require.NoError(t, err, fault.name)
		end()
		require.Equal(t, i+1, log.Counts()[history.Seen], "%s was not confirmed", fault.name)
		require.Zero(t, log.Counts()[history.Heal], "healing failed: %v", log.Events())
		if fault.keepsKey {
			require.ErrorIs(t, acquire(), redlock.ErrHeld, fault.name)
		} else {
			require.NoError(t, acquire(), fault.name)
		}
		require.Len(t, c.Inspect(t.Context(), []string{plan.NameOf(1)}), 1, fault.name)
	}
}
