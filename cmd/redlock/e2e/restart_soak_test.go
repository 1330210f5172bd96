package e2e_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/haproxy"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/node"
)

// lockingCommands are the commands that run a job, with no more than the flags that a standby needs.
var lockingCommands = map[string][]string{
	"run":  {"run", "-wait", "forever", "lock"},
	"once": {"once", "-keep", "1h", "-wait", "forever", "lock"},
}

// startPair starts a holder and then a standby, both with default flags.
func (f fleet) startPair(t *testing.T, command []string, holderJob, standbyJob string) (holder, standby *call) {
	t.Helper()
	holder = f.withDefaults(t, slices.Concat(command, []string{"sh", "-c", holderJob})...).start()
	holder.awaitJob(t)

	standby = f.withDefaults(t, slices.Concat(command, []string{"sh", "-c", standbyJob})...).start()
	eventually(t, "the standby is in the queue", func() bool {
		return slices.ContainsFunc(f, func(s *process.Server) bool {
			exists, _ := s.Do("EXISTS", "lock"+node.QueueSuffix)
			return exists == int64(1)
		})
	})
	return holder, standby
}

func TestSoakAJobSurvivesARollingRestartWithoutPersistence(t *testing.T) {
	soak.Only(t)
	for name, command := range lockingCommands {
		for _, count := range []int{3, 5} {
			t.Run(fmt.Sprintf("%s on %d nodes", name, count), func(t *testing.T) {
				t.Parallel()
				masters := fleet(process.Nodes(t, count, process.Config{}))
				masters.assertJobSurvives(t, command, func(one fleet) { one.restartEmpty(t) })
			})
		}
	}
}

func TestSoakAJobSurvivesARollingRestartWithLoading(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	const loading = 3 * time.Second
	masters := startWithSnapshot(t, 3, loading)
	masters.assertJobSurvives(t, lockingCommands["run"], func(one fleet) { one.restartLoading(t, loading) })
}

// assertJobSurvives kills and restarts one node after the other. It checks that the job keeps its
// lock, and that the standby then takes over without a grace.
func (f fleet) assertJobSurvives(t *testing.T, command []string, restart func(one fleet)) {
	t.Helper()
	finish := filepath.Join(t.TempDir(), "finish")
	job := fmt.Sprintf("echo runs; until test -e '%s'; do sleep 0.1; done", finish)
	holder, standby := f.startPair(t, command, job, "echo runs")

	for _, s := range f {
		require.NoError(t, s.Kill())
		time.Sleep(time.Second)
		restart(fleet{s})
		time.Sleep(time.Second)
	}
	assert.Equal(t, len(f), f.holds(t, "lock"))
	assert.Empty(t, standby.output(), "the standby has started")

	timing, finished := soak.Begin(t), time.Now()
	require.NoError(t, os.WriteFile(finish, nil, 0o600))
	assert.Zero(t, holder.end())
	assert.Zero(t, standby.end())
	assert.Less(timing, time.Since(finished), 3*time.Second, "a grace would have about 5 s left")
	assert.Equal(t, command[0] == "run", standby.output() != "", "only run repeats a job that has succeeded")
}

func TestSoakAStandbyWaitsForTheJobToStopAfterAllNodesRestart(t *testing.T) {
	soak.Only(t)
	for name, command := range lockingCommands {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			masters := start(t)
			masters.assertStandbyWaits(t, command, func() { masters.restartEmpty(t) })
		})
	}
}

// A node answers the handshake while it loads, and the loading outlasts the grace.
func TestSoakAStandbyWaitsForTheJobToStopAfterAllNodesLoadASnapshot(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	const loading = 10 * time.Second
	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d nodes", count), func(t *testing.T) {
			t.Parallel()
			masters := startWithSnapshot(t, count, loading)
			masters.assertStandbyWaits(t, lockingCommands["run"], func() { masters.restartLoading(t, loading) })
		})
	}
}

// The outage ends between two of HAProxy's retries, so no client sees a dial fail.
func TestSoakAStandbyWaitsForTheJobToStopAfterAllNodesRestartBehindHAProxy(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	const outage = 500 * time.Millisecond
	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d nodes", count), func(t *testing.T) {
			t.Parallel()
			masters := fleet(process.Nodes(t, count, process.Config{}))
			var proxies []string
			for _, s := range masters {
				proxies = append(proxies, "redis://"+haproxy.Start(t, s.Addr()))
			}

			command := []string{"run", "-nodes", strings.Join(proxies, ","), "-wait", "forever", "lock"}
			masters.assertStandbyWaits(t, command, func() {
				time.Sleep(outage)
				masters.restartEmpty(t)
			})
		})
	}
}

// assertStandbyWaits kills all nodes under a job that needs 4 s to stop, and calls restart. It checks
// that the holder loses its lock, and that the standby starts only after the job has stopped.
func (f fleet) assertStandbyWaits(t *testing.T, command []string, restart func()) {
	t.Helper()
	stopped := filepath.Join(t.TempDir(), "stopped")
	job := fmt.Sprintf(`trap "sleep 4; touch '%s'; exit 1" TERM; echo runs; while :; do sleep 0.1; done`, stopped)
	holder, standby := f.startPair(t, command, job, fmt.Sprintf("echo runs; test -e '%s'", stopped))

	for _, s := range f {
		require.NoError(t, s.Kill())
	}
	restart()

	assert.Equal(t, 76, holder.end())
	assert.Zero(t, standby.end(), "the standby has started before the job had stopped")
	assert.Equal(t, "runs\n", standby.output())
}

// startWithSnapshot starts nodes with a snapshot of an application's keys, which takes the given
// time to load.
func startWithSnapshot(t *testing.T, count int, loading time.Duration) fleet {
	t.Helper()
	const perKey = 20 * time.Millisecond

	// A loading server replies only after each interval of bytes, so each value fills an interval.
	const fill = `for i = 1, ARGV[1] do redis.call('SET', 'data:' .. i, string.rep('x', 1024)) end`
	masters := process.Nodes(t, count, process.Config{Args: []string{
		"--key-load-delay", fmt.Sprint(perKey.Microseconds()),
		"--loading-process-events-interval-bytes", "1024",
		"--rdbcompression", "no",
	}})

	for _, s := range masters {
		_, err := s.Do("EVAL", fill, "0", fmt.Sprint(int(loading/perKey)))
		require.NoError(t, err)
		_, err = s.Do("SAVE")
		require.NoError(t, err)
	}
	return masters
}

// restartLoading restarts the nodes together from their snapshots, and waits until they serve. It
// checks that each node replies with LOADING for about the given time.
func (f fleet) restartLoading(t *testing.T, loading time.Duration) {
	t.Helper()
	timing := soak.Begin(t)
	var group sync.WaitGroup
	for _, s := range f {
		group.Go(func() { assert.NoError(t, s.Restart(true)) })
		group.Go(func() {
			if !assert.Eventually(t, func() bool { return isLoading(s) }, limit, 50*time.Millisecond, "%s loads", s) {
				return
			}
			began := time.Now()
			assert.Eventually(t, func() bool { return !isLoading(s) }, limit, 50*time.Millisecond, "%s has loaded", s)

			// Much longer loading would hide an overlap, because the holder's lease would end first.
			took := time.Since(began)
			assert.Greater(timing, took, loading-time.Second, "%s replies with LOADING", s)
			assert.Less(timing, took, loading+5*time.Second, "%s replies with LOADING", s)
		})
	}
	group.Wait()
}

func isLoading(s *process.Server) bool {
	_, err := s.Do("PING")
	reply, ok := errors.AsType[process.ReplyError](err)
	return ok && reply.Code() == "LOADING"
}

// withDefaults is like command, with the default TTL and timeouts.
func (f fleet) withDefaults(t *testing.T, args ...string) *call {
	t.Helper()
	c := f.command(t, args...)
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_TTL=", "REDLOCK_NODE_TIMEOUT=", "REDLOCK_CONNECT_TIMEOUT=")
	return c
}
