package harness_test

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// An idleLocker uses no node and never grants, so its verdict is the same on a machine of any speed.
type idleLocker struct{}

func idle(context.Context, []driver.Node) (driver.Locker, error) { return idleLocker{}, nil }

func (idleLocker) Close() error { return nil }

func (idleLocker) TryAcquire(context.Context, string, time.Duration) (driver.Lock, error) {
	return nil, errors.New("out of order")
}

var briefest = harness.Scenario{Nodes: 1, TTL: 100 * ms, Duration: 100 * ms, Recovery: 100 * ms}

func TestARunThatCannotDoWhatItSaysIsAnError(t *testing.T) {
	refuses := func(context.Context, []driver.Node) (driver.Locker, error) { return nil, errors.New("bad options") }
	fenced := briefest
	fenced.Redlock.Fencing = true
	for want, config := range map[string]harness.Config{
		"Config.Driver is nil":                      {},
		"scenario unnamed: clients: got 1":          {Driver: idle, Scenario: harness.Scenario{Clients: 1}},
		`backend "sim" cannot run scenarios`:        {Driver: idle, Backend: "sim"},
		"the embedded backend takes no servers":     {Driver: idle, Servers: []string{"redis-server"}},
		"fencing would leave a permanent key":       {Driver: idle, Scenario: fenced, Backend: "urls"},
		"cut: not possible on this backend":         {Driver: idle, Scenario: short(harness.Fault{Name: "cut"})},
		"kill: not possible on this backend":        {Driver: idle, Scenario: short(harness.Fault{Name: "kill"}), Backend: "urls"},
		"the fault evict works only with":           {Driver: idle, Scenario: short(harness.Fault{Name: "evict"})},
		"connecting client 1: bad options":          {Driver: refuses, Scenario: briefest},
		"to which the job can be appended":          {Driver: harness.Command("./lock.sh; "), Scenario: briefest},
		"the command cannot start: exit status 127": {Driver: harness.Command("./no-such-wrapper"), Scenario: harness.Scenario{Nodes: 1, Duration: time.Hour}},
	} {
		_, err := harness.Run(t.Context(), config)
		assert.ErrorContains(t, err, want)
	}
}

func TestCompareWritesAReportForEachDriver(t *testing.T) {
	dir := t.TempDir()
	results, err := harness.Compare(t.Context(), harness.Config{Scenario: briefest, Report: dir}, map[string]driver.Driver{"a": idle, "b": idle})
	require.NoError(t, err)
	for _, name := range []string{"a", "b"} {
		assert.Equal(t, name, results[name].History.Lock)
		assert.Contains(t, results[name].Reason, "the lock never connected")
		assert.Equal(t, []check.Status{check.Skipped, check.Skipped, check.Skipped, check.Skipped, check.Inconclusive, check.Skipped}, statuses(results[name]))
		assert.FileExists(t, filepath.Join(dir, name, report.HistoryFile))
	}
}

// A recordingT records a test's failure instead of failing.
type recordingT struct {
	testing.TB
	failed bool
}

func (t *recordingT) Errorf(string, ...any) { t.failed = true }

func TestAnInconclusiveRunFailsTheTest(t *testing.T) {
	recorder := &recordingT{TB: t}
	result := harness.Test(recorder, harness.Config{Scenario: briefest, Driver: idle})
	assert.Equal(t, harness.Inconclusive, result.Verdict)
	assert.True(t, recorder.failed)
}

func TestAHandWrittenTestInjectsItsOwnFaults(t *testing.T) {
	ctx := t.Context()
	c, err := harness.Start(harness.Config{Scenario: harness.Scenario{Nodes: 3}})
	require.NoError(t, err)
	defer c.Close()
	locker, err := harness.Redlock(&redlock.Options{NodeTimeout: time.Minute, ConnectTimeout: time.Minute})(ctx, c.Nodes(1))
	require.NoError(t, err)
	defer locker.Close()
	_, err = locker.TryAcquire(ctx, "job", time.Hour)
	require.NoError(t, err)
	_, err = locker.TryAcquire(ctx, "job", time.Hour)
	require.ErrorIs(t, err, driver.ErrHeld)

	node := redis.NewClient(&redis.Options{Addr: c.Nodes(2)[0].Addr, MaxRetries: -1, ReadTimeout: -1, WriteTimeout: -1})
	defer node.Close()
	heal, err := c.Inject(harness.Fault{Name: "error-reply", Reply: "ERR injected", Nodes: "1", Clients: "2"})
	require.NoError(t, err)
	assert.ErrorContains(t, node.Get(ctx, "absent").Err(), "injected")
	heal()
	assert.ErrorIs(t, node.Get(ctx, "absent").Err(), redis.Nil)

	for range 3 { // each kill picks a node that is still running
		_, err = c.Inject(harness.Fault{Name: "kill"})
		require.NoError(t, err)
	}
	_, err = c.Inject(harness.Fault{Name: "flush", Nodes: "1"})
	assert.ErrorContains(t, err, "node 1 has another server fault")
	_, err = c.Inject(harness.Fault{Name: "kill", For: time.Second})
	assert.ErrorContains(t, err, "need a scenario")
}
