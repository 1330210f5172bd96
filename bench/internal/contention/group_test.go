package contention_test

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/contention"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
)

const (
	progressEnv  = "CROWD_TEST_PROGRESS" // names the progress directory
	enoughGrants = 10
)

var ours = contender.Contender{Name: report.Ours, Open: func(ctx context.Context, addrs []string) (contender.Client, error) {
	client, err := contender.Redlock(report.Ours, time.Minute).Open(ctx, addrs)
	if err != nil {
		return nil, err
	}
	return &reportingClient{Waiter: client.(contender.Waiter), bothStarted: make(chan struct{})}, nil
}}

// A reportingClient serves two goroutines. After both have started and the client has
// acquired enoughGrants locks, it creates a file in the progress directory.
type reportingClient struct {
	contender.Waiter
	bothStarted   chan struct{}
	calls, grants atomic.Int32
}

func (c *reportingClient) Wait(ctx context.Context, name string, ttl time.Duration) (contender.Lock, error) {
	if c.calls.Add(1) == 2 {
		close(c.bothStarted)
	}
	<-c.bothStarted
	lock, err := c.Waiter.Wait(ctx, name, ttl)
	if err == nil && c.grants.Add(1) == enoughGrants {
		err = os.WriteFile(filepath.Join(os.Getenv(progressEnv), strconv.Itoa(os.Getpid())), nil, 0o666)
	}
	return lock, err
}

func init() { contention.Serve(ours) }

func TestWaitersInAllProcessesContendForTheSameLock(t *testing.T) {
	f, err := fleet.Start(t.Context(), fleet.Embedded, 3)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, f.Close()) })
	self, err := os.Executable()
	require.NoError(t, err)
	before := contender.Before(self)
	for _, c := range []*contender.Contender{&ours, &before} {
		dir := t.TempDir()
		t.Setenv(progressEnv, dir)
		all, err := contention.Start(c, f.Addrs(), contention.Size{Processes: 2, Clients: 1, Goroutines: 2})
		require.NoError(t, err)
		began := time.Now()
		require.NoError(t, all.Begin("name", time.Millisecond))
		require.Eventually(t, func() bool {
			files, err := os.ReadDir(dir)
			return err == nil && len(files) == 2
		}, time.Minute, 5*time.Millisecond, "a process has made no progress")
		turns, err := all.End()
		require.NoError(t, err)
		stats := contention.Measure(turns, began, time.Now())
		assert.Len(t, stats.PerWaiter, 2*1*2)
		assert.GreaterOrEqual(t, stats.Grants, 2*enoughGrants)
		assert.Zero(t, stats.Failed)
		for _, handoff := range stats.Handoffs {
			assert.Positive(t, handoff, "two had the lock at once")
		}
		require.NoError(t, all.Close())
	}
}

func TestStartReportsTheErrorOfAChildProcess(t *testing.T) {
	unknown := contender.Before("/dev/null")
	_, err := contention.Start(&unknown, nil, contention.Size{Processes: 1, Clients: 1, Goroutines: 1})
	require.Error(t, err)
	_, err = contention.Start(&ours, nil, contention.Size{Processes: 1, Clients: 1, Goroutines: 1})
	require.ErrorContains(t, err, "0 nodes")
}
