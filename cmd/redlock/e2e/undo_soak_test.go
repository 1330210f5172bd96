package e2e_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/once"
)

func TestSoakThePeriodRunsAfterItsRecordIsDeletedAmongBusyClients(t *testing.T) {
	soak.Only(t)
	const ms = time.Millisecond
	for _, network := range []struct {
		name   string
		delays []time.Duration // one way, between the busy clients and each node
		isDown bool
	}{
		{name: "direct"},
		{name: "node down", isDown: true},
		{name: "unequal latency", delays: []time.Duration{ms, 20 * ms, 80 * ms}},
	} {
		t.Run(network.name, func(t *testing.T) {
			// The cases mostly wait, so they must not be limited by -parallel.
			var cases sync.WaitGroup
			for name, undo := range undos {
				for clients, hasHost := range map[string]bool{"monitors": false, "a host": true} {
					if hasHost && name == forgottenSuccess {
						continue
					}
					round := undoRound{undo: undo, hasHost: hasHost, isDown: network.isDown}
					cases.Go(func() { t.Run(name+" with "+clients, func(t *testing.T) { round.repeat(t, network.delays) }) })
				}
			}
			cases.Wait()
		})
	}
}

// repeat runs 30 rounds, which restart the nodes in turn, and logs their results.
func (r undoRound) repeat(t *testing.T, delays []time.Duration) {
	const rounds = 30
	d := startDaily(t)
	r.urls = d.masters.delayedURLs(t, delays)

	byRuns, byStatus := map[int]int{}, map[int]int{}
	for i := range rounds {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			d.masters.do(t, "FLUSHALL")
			r.restarts = i % len(d.masters)
			failures, runs := r.run(d.in(t))

			assert.Equal(t, 1, runs, "0 is a wrong skip")
			byRuns[runs]++
			for _, status := range failures {
				byStatus[status]++
			}
		})
	}

	t.Logf("rounds by number of runs: %v; failed commands by exit status: %v", byRuns, byStatus)
}

// delayedURLs is like urls, but a proxy delays the requests and replies of each node that has a delay.
func (f fleet) delayedURLs(t *testing.T, delays []time.Duration) string {
	t.Helper()
	urls := strings.Split(f.urls(), ",")
	for i, delay := range delays {
		p, err := proxy.Start(f[i].Addr(), 1)
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, p.Close()) })

		p.Add(proxy.Fault{Kind: proxy.Latency, Min: delay})
		urls[i] = "redis://" + p.Addr()
	}
	return strings.Join(urls, ",")
}

// A busyClients value runs clients of the job named "job" in tight loops.
type busyClients struct {
	*daily
	urls string // the clients' addresses of the nodes

	calls   []*atomic.Int64 // the finished calls of each loop
	runs    atomic.Int64    // how often the host has run the job
	stopped atomic.Bool
	loops   sync.WaitGroup
}

// startMonitors starts "redlock status -metrics-file" and Job.Health.
func (d *daily) startMonitors(urls string) *busyClients {
	d.Helper()
	b := &busyClients{daily: d, urls: urls}
	job, _ := d.goJob(urls)
	status := d.in(d.T, "REDLOCK_NODES="+urls).command("status -q "+d.schedule(), "-metrics-file", filepath.Join(d.TempDir(), "jobs.prom"), "job").cmd
	d.Cleanup(b.stop)

	// The verdicts depend on when a check runs.
	b.loop(func() { _, _ = job.Health(context.Background(), 0) })
	b.loop(func() {
		cmd, err := reexec.Command("redlock", "") // fleet.command must run in the test's goroutine
		if assert.NoError(d, err) {
			cmd.Args, cmd.Env = status.Args, status.Env
			output, _ := cmd.CombinedOutput()
			assert.Contains(d, []int{0, 1, 69}, cmd.ProcessState.ExitCode(), "%s", output)
		}
	})
	return b
}

// startHost adds a Go host that keeps its Job between ticks.
func (b *busyClients) startHost() {
	b.Helper()
	job, _ := b.goJob(b.urls)
	b.Cleanup(b.stop) // before the client is closed

	b.loop(func() {
		// After an error, the next tick retries.
		_ = job.Do(context.Background(), func(context.Context, once.Period, *redlock.Lock) error {
			b.runs.Add(1)
			return nil
		}, redlock.WaitAtMost(limit))
	})
}

func (b *busyClients) loop(call func()) {
	calls := new(atomic.Int64)
	b.calls = append(b.calls, calls)
	b.loops.Go(func() {
		for ; !b.stopped.Load(); time.Sleep(time.Millisecond) {
			call()
			calls.Add(1)
		}
	})
}

// awaitCalls waits until every loop has finished n more calls. The first of them may be in progress.
func (b *busyClients) awaitCalls(n int64) {
	b.Helper()
	var wanted []int64
	for _, calls := range b.calls {
		wanted = append(wanted, calls.Load()+n)
	}
	for i, calls := range b.calls {
		eventually(b.T, "a client finishes its calls", func() bool { return calls.Load() >= wanted[i] })
	}
}

// stop waits for the calls in progress.
func (b *busyClients) stop() {
	b.stopped.Store(true)
	b.loops.Wait()
}

// An undoRound deletes a record among busy clients, restarts a node, and checks that the period runs.
type undoRound struct {
	undo     undo
	urls     string // the busy clients' addresses of the nodes
	hasHost  bool
	isDown   bool // a node that has the record is down during the first command
	restarts int  // the index of the node that restarts without its data
}

// run returns the exit statuses of the commands that failed although all nodes were up, and how often the
// period has run.
func (r undoRound) run(d *daily) (failures []int, runs int) {
	d.Helper()
	d.once(0, "-for previous job true") // otherwise each check searches all earlier periods
	args := r.undo(d)
	clients := d.startMonitors(r.urls)
	if r.hasHost {
		clients.startHost()
	}
	clients.awaitCalls(1)

	if r.isDown {
		d.undoWithout(d.masters[(r.restarts+1)%len(d.masters)], args)
		clients.awaitCalls(2) // they copy the record from the node that has returned
	}

	// An operator repeats a command that reports an error.
	for status := d.command("", args...).run(); status != 0; status = d.command("", args...).run() {
		failures = append(failures, status)
		require.Less(d, len(failures), 10, "the command keeps failing: %v", failures)
	}

	d.masters[r.restarts : r.restarts+1].restartEmpty(d.T)
	clients.awaitCalls(2)
	clients.stop()
	return failures, int(clients.runs.Load()) + strings.Count(d.once(0, "-wait 1m job echo runs"), "runs")
}
