package e2e_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/once"
)

// client returns a client with fencing, and with timeouts that only guard against hangs.
func (f fleet) client(t *testing.T) *redlock.Client {
	t.Helper()
	client, err := redlock.Open(strings.Split(f.urls(), ","), &redlock.Options{Fencing: true, NodeTimeout: limit})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// repair runs redlock repair, which must succeed.
func (f fleet) repair(t *testing.T) {
	t.Helper()
	require.Zero(t, f.command(t, "repair").run())
}

// without returns the fleet without node i.
func (f fleet) without(i int) fleet { return slices.Delete(slices.Clone(f), i, i+1) }

// idleData is the data that no client reads or writes during maintenance, so that only "redlock
// repair" can preserve it: the records of a Go job and a command-line job, and a fencing counter
// that is ahead of the clock.
type idleData struct {
	day   string
	token int64
}

// A losses value says which parts of idleData the nodes have lost.
type losses struct{ goRecord, commandRecord, counter bool }

func (f fleet) writeIdleData(t *testing.T) idleData {
	t.Helper()
	data := idleData{day: time.Now().AddDate(0, 0, -3).Format(time.DateOnly)}
	require.True(t, data.runGoJob(t, f))
	require.True(t, data.runCommandJob(t, f))
	require.NoError(t, f.client(t).RaiseFence(t.Context(), "idle", time.Now().Add(24*time.Hour).UnixMicro()))
	data.token = f.idleToken(t)
	return data
}

func (d idleData) lossesOn(t *testing.T, f fleet) losses {
	t.Helper()
	return losses{goRecord: d.runGoJob(t, f), commandRecord: d.runCommandJob(t, f), counter: f.idleToken(t) <= d.token}
}

func (d idleData) runGoJob(t *testing.T, f fleet) (ran bool) {
	t.Helper()
	job, err := once.New(f.client(t), "idle-go", once.Day, &once.Options{TTL: 10 * time.Minute})
	require.NoError(t, err)
	require.NoError(t, job.DoFor(t.Context(), d.day, func(context.Context, once.Period, *redlock.Lock) error {
		ran = true
		return nil
	}))
	return ran
}

func (d idleData) runCommandJob(t *testing.T, f fleet) (ran bool) {
	t.Helper()
	c := f.command(t, "once", "-period", "day", "-for", d.day, "-wait", "1m", "idle-command", "echo", "runs")
	require.Zero(t, c.run())
	return c.output() != ""
}

func (f fleet) idleToken(t *testing.T) int64 {
	t.Helper()
	lock, err := f.client(t).Acquire(t.Context(), "idle", 10*time.Minute)
	require.NoError(t, err)
	require.NoError(t, lock.Release(t.Context()))
	return lock.Fence()
}

// The next tests hold no lock during maintenance, so they omit the runbook's waits.
// TestSoakTheSetOfNodesChangesWhileClientsRun includes them.

func TestReplacingEveryNodeKeepsRecordsAndCounters(t *testing.T) {
	masters := start(t)
	data := masters.writeIdleData(t)
	for i, s := range masters {
		require.NoError(t, s.Kill())
		masters.without(i).repair(t)
		require.NoError(t, s.Restart(false))
		masters.repair(t)
	}
	assert.Zero(t, data.lossesOn(t, masters))
}

// The data is written without the last node. After the first node has been replaced, only the
// second node has it, unless "redlock repair" has run while the first node was stopped.
func TestAReplacementCanVoteAtOnceOnlyIfTheOtherNodesWereRepaired(t *testing.T) {
	for repaired, want := range map[bool]losses{true: {}, false: {true, true, true}} {
		masters := start(t)
		data := masters[:2].writeIdleData(t)
		require.NoError(t, masters[0].Kill())
		if repaired {
			masters.without(0).repair(t)
		}
		require.NoError(t, masters[0].Restart(false))
		require.NoError(t, masters[1].Kill())
		assert.Equal(t, want, data.lossesOn(t, masters), "repaired: %v", repaired)
	}
}

func TestARollingRestartWithoutPersistenceKeepsRecordsAndCountersOnlyWithRepair(t *testing.T) {
	for repaired, want := range map[bool]losses{true: {}, false: {true, true, true}} {
		masters := start(t)
		data := masters.writeIdleData(t)
		for _, s := range masters {
			require.NoError(t, s.Restart(false))
			if repaired {
				masters.repair(t)
			}
		}
		assert.Equal(t, want, data.lossesOn(t, masters), "repaired: %v", repaired)
	}
}

func TestKubernetesMastersLetTheLockUserRepair(t *testing.T) {
	masters := fleet(process.Nodes(t, 3, readMasterContainer(t).config()))
	require.Zero(t, masters[:2].asLockUser(t, "once", "-period", "day", "-for", "previous", "-fencing", "settle", "true").run())
	require.Zero(t, masters.asLockUser(t, "repair").run())
	c := masters[2:].asLockUser(t, "inspect", "-all")
	require.Zero(t, c.run())
	assert.Contains(t, c.output(), "settle")
}
