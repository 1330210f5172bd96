//go:build unix

package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// script returns a Command that runs a shell script, whose arguments are the job.
func script(t *testing.T, text string) *Command {
	path := filepath.Join(t.TempDir(), "wrapper.sh")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o666))
	c := &Command{Line: "sh " + path + "\n", Env: []string{"REDLOCK_NODES=nodes"}}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestACommandHoldsTheLockWhileItsJobRuns(t *testing.T) {
	c := script(t, `echo $REDLOCK_NODES $REDLOCK_NAME $REDLOCK_TTL $REDLOCK_TTL_MS >&2; env -i REDLOCK_FENCE=42 "$@"; echo released >&2`)
	lock, err := c.TryAcquire(t.Context(), "job-1", time.Minute)
	require.NoError(t, err)
	assert.Equal(t, time.Minute, lock.Remaining())
	assert.EqualValues(t, 42, lock.(driver.Fencer).Fence())
	require.NoError(t, lock.Release(t.Context()))
	assert.Zero(t, lock.Remaining())
	assert.Equal(t, "nodes job-1 1m0s 60000\nreleased\n", c.stderr.String())
}

func TestACommandThatDoesNotRunItsJobHasFailed(t *testing.T) {
	for text, want := range map[string]string{
		"exit 75": driver.ErrHeld.Error(),
		"echo Traceback >&2; echo no module >&2; exit 1": "exit status 1: no module",
		"exit 0":   "without running its arguments",
		"exit 126": errCannotStart.Error(),
	} {
		_, err := script(t, text).TryAcquire(t.Context(), "job-1", time.Minute)
		assert.ErrorContains(t, err, want)
	}
}

func TestNoProcessOfACommandSurvives(t *testing.T) {
	for name, end := range map[string]func(*Command, context.CancelFunc){
		"the call is cancelled": func(_ *Command, cancel context.CancelFunc) { cancel() },
		"a stopped command is closed": func(c *Command, _ context.CancelFunc) {
			c.signal(syscall.SIGSTOP)
			_ = c.Close()
		},
		"the harness dies": func(c *Command, _ context.CancelFunc) {
			c.mu.Lock()
			defer c.mu.Unlock()
			_ = c.current.stdin.Close()
		},
	} {
		t.Run(name, func(t *testing.T) {
			fifo := filepath.Join(t.TempDir(), "fifo")
			require.NoError(t, syscall.Mkfifo(fifo, 0o600))
			wrapper := ""
			// If the harness dies, the watchdog needs pkill to end a second process group, and
			// pkill may not be installed.
			if runtime.GOOS == "linux" && name != "the harness dies" {
				wrapper = "timeout 3600" // starts its own process group
			}
			c := script(t, fmt.Sprintf("%s sh -c 'sleep 3600 >%s' & wait", wrapper, fifo))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			failed := make(chan error)
			go func() {
				_, err := c.TryAcquire(ctx, "job-1", time.Hour)
				failed <- err
			}()
			child, err := os.Open(fifo) // returns when the wrapper's child runs
			require.NoError(t, err)
			defer child.Close()
			end(c, cancel)
			_, err = io.ReadAll(child) // returns when the child has exited
			require.NoError(t, err)
			assert.Error(t, <-failed)
		})
	}
}

// commandClients returns two clients whose command takes no lock.
func commandClients(t *testing.T) (r *run, one, other *client) {
	start := time.Now()
	log := history.NewRecorder(func() time.Duration { return time.Since(start) })
	r = &run{Config: Config{Setup: cluster.Setup{Plan: &plan.Plan{}, Log: log}, Recovery: time.Hour}, ttl: time.Hour}
	r.clients = make([]atomic.Pointer[client], 2)
	r.Connect = func(context.Context, int) (driver.Locker, error) { return script(t, `"$@"`), nil }
	require.NoError(t, errors.Join(r.connect(t.Context(), 1), r.connect(t.Context(), 2)))
	return r, r.clients[0].Load(), r.clients[1].Load()
}

func TestAJobThatContinuesAfterAPauseOverlapsTheNextJob(t *testing.T) {
	r, one, other := commandClients(t)
	first := one.acquire(false, time.Hour)
	resume := one.pause()
	r.workers.Go(func() { first.use(0, false) })
	other.acquire(false, time.Hour).use(0, false)
	resume()
	r.workers.Wait()
	assert.Equal(t, 1, check.NewIndex(&history.History{Events: r.Log.Events()}).Overlaps().Count)
}

func TestAKilledJobDoesNotOverlapTheNextJob(t *testing.T) {
	r, one, other := commandClients(t)
	first := one.acquire(false, time.Hour)
	one.signal(plan.CrashClient)
	<-first.job.ended.Done()
	other.acquire(false, time.Hour).use(0, false)
	first.use(time.Hour, false) // the harness notices the crash only now
	h := &history.History{Events: r.Log.Events()}
	assert.Len(t, h.Intervals().HoldIntervals, 2)
	assert.Zero(t, check.NewIndex(h).Overlaps().Count)
}

func TestAStoppedCommandThatKeepsItsLockIsInconclusive(t *testing.T) {
	r, _, other := commandClients(t)
	other.locker = script(t, "false")
	// The clock advances by an hour whenever it is read, so the wait for expiry ends at once.
	var now atomic.Int64
	r.Log, r.ttl = history.NewRecorder(func() time.Duration { return time.Duration(now.Add(int64(time.Hour))) }), time.Second
	status, detail := r.expire(t.Context())
	assert.Equal(t, check.Inconclusive, status)
	assert.Contains(t, detail, "did not expire")
}
