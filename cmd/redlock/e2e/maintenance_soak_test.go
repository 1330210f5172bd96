package e2e_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/once"
)

// siteTTL is the TTL of every lock of a site, and its restart guard.
const siteTTL = 2 * time.Second

// The steps are those of "Changing the set of nodes" in docs/runbook.md. The servers have no
// persistence, and none of the first three remains at the end.
func TestSoakTheSetOfNodesChangesWhileClientsRun(t *testing.T) {
	soak.Only(t)
	spares := fleet(process.Nodes(t, 4, process.Config{}))
	s := startSite(t, spares)
	idle := s.nodes.writeIdleData(t)

	for i := range s.nodes {
		s.phase(fmt.Sprint("replace node ", i+1), func() { s.replace(i) })
	}
	s.phase("move a node to a new address", func() { s.add(spares[0]); s.removeOldest() })
	s.phase("grow to five nodes", func() { s.add(spares[1]); s.add(spares[2]) })
	s.phase("shrink to three nodes", func() { s.removeOldest(); s.removeOldest() })
	s.phase("remove a dead node and add another", func() {
		require.NoError(t, s.nodes[0].Kill())
		s.removeOldest()
		s.add(spares[3])
	})

	s.stop()
	assert.Zero(t, idle.lossesOn(t, s.nodes))
	s.checkRuns()
}

// A site is a set of nodes and two hosts that use it.
type site struct {
	t       *testing.T
	nodes   fleet
	hosts   [2]func() // each stops a host, and waits until its jobs have exited
	day     time.Time // the backfill job runs for this day
	journal string    // the file in which jobs write "start JOB PERIOD" and "end JOB PERIOD"

	mu      sync.Mutex
	holders map[string]*redlock.Lock // the latest writer under each lock, which has the highest token
	counts  map[string]int           // the numbers of grants and accepted writes
}

// startSite returns once its nodes and the spare nodes can vote.
func startSite(t *testing.T, spares fleet) *site {
	t.Helper()
	s := &site{
		t: t, nodes: start(t), day: time.Now().AddDate(0, 0, -5), journal: writeFile(t, ""),
		holders: map[string]*redlock.Lock{}, counts: map[string]int{},
	}
	// Raise the fencing counters ahead of the clock, so that a lost counter makes tokens decrease.
	for _, name := range []string{"ledger", "leader"} {
		require.NoError(t, s.nodes.client(t).RaiseFence(t.Context(), name, time.Now().Add(time.Hour).UnixMicro()))
	}
	s.awaitVotes(slices.Concat(s.nodes, spares))
	for i := range s.hosts {
		s.hosts[i] = s.startHost()
	}
	return s
}

func (s *site) stop() {
	for _, stop := range s.hosts {
		stop()
	}
}

func (s *site) replace(i int) {
	require.NoError(s.t, s.nodes[i].Kill())
	time.Sleep(siteTTL)
	s.nodes.without(i).repair(s.t)
	require.NoError(s.t, s.nodes[i].Restart(false))
	s.nodes.repair(s.t)
	s.awaitVotes(s.nodes)
}

// add adds an empty server whose restart guard has already elapsed.
func (s *site) add(server *process.Server) { s.deploy(append(slices.Clone(s.nodes), server)) }

func (s *site) removeOldest() {
	server := s.nodes[0]
	s.deploy(s.nodes[1:])
	require.NoError(s.t, server.Kill())
}

// deploy replaces one host at a time with a host that has the new node list. It then waits for the
// TTL and runs "redlock repair".
func (s *site) deploy(list fleet) {
	s.nodes = list
	for i, stop := range s.hosts {
		s.hosts[i] = s.startHost()
		time.Sleep(siteTTL / 2) // both lists are in use
		stop()
	}
	time.Sleep(siteTTL)
	list.repair(s.t)
}

// awaitVotes waits until doctor reports that the restart guard excludes no node.
func (s *site) awaitVotes(list fleet) {
	time.Sleep(siteTTL + time.Second) // avoids extra runs of doctor, which take seconds each
	for deadline := time.Now().Add(limit); ; time.Sleep(200 * time.Millisecond) {
		require.True(s.t, time.Now().Before(deadline), "a node stays young")
		c := list.command(s.t, "doctor", "-json", "-read-only", "-ttl", siteTTL.String(), "-restart-guard", siteTTL.String(), "-node-timeout", "150ms")
		c.run()
		var report struct{ Findings []struct{ ID string } }
		require.NoError(s.t, json.Unmarshal([]byte(c.output()), &report))
		if !slices.Contains(report.Findings, struct{ ID string }{"young"}) {
			return
		}
	}
}

// phase runs a procedure, and checks that every kind of client has kept working.
func (s *site) phase(name string, procedure func()) {
	timing, began, before := soak.Begin(s.t), time.Now(), s.activity()
	procedure()
	took, done := time.Since(began), s.activity()
	for kind := range done {
		done[kind] -= before[kind]
	}
	s.t.Logf("%s: %v, %v", name, took.Round(100*time.Millisecond), done)
	for kind, perSecond := range map[string]float64{"ledger grants": 5, "leader writes": 5, "tick-go runs": 0.5, "tick-command runs": 0.5} {
		assert.GreaterOrEqual(timing, float64(done[kind]), perSecond*took.Seconds(), "%s: %s", name, kind)
	}
}

func (s *site) activity() map[string]int {
	s.mu.Lock()
	counts := maps.Clone(s.counts)
	s.mu.Unlock()
	for line := range strings.Lines(read(s.t, s.journal)) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == "end" {
			counts[fields[1]+" runs"]++
		}
	}
	return counts
}

// checkRuns checks that no period of a job has started twice, and that no two runs of a job
// overlap.
func (s *site) checkRuns() {
	started, running := map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(read(s.t, s.journal)) {
		fields := strings.Fields(line)
		starts, job := fields[0] == "start", fields[1]
		if starts {
			assert.False(s.t, started[line], "repeated: %s", line)
			assert.False(s.t, running[job], "overlaps another run: %s", line)
			started[line] = true
		}
		running[job] = starts
	}
	total := s.activity()
	s.t.Log("total:", total)
	assert.GreaterOrEqual(s.t, total["daily runs"], 3)
	assert.Equal(s.t, 1, total["backfill runs"])
}

// startHost starts a host with the current node list. Its Go and command-line clients share the
// jobs "daily" and "backfill".
func (s *site) startHost() (stop func()) {
	t, list := s.t, s.nodes
	client, err := redlock.Open(strings.Split(list.urls(), ","), &redlock.Options{Fencing: true, RestartGuard: siteTTL, NodeTimeout: siteTTL / 10})
	require.NoError(t, err)
	newJob := func(name string, length once.Length, catchUp time.Duration) *once.Job {
		job, err := once.New(client, name, length, &once.Options{TTL: siteTTL, CatchUp: catchUp})
		require.NoError(t, err)
		return job
	}
	daily, backfill, tick := newJob("daily", once.Day, 48*time.Hour), newJob("backfill", once.Day, 0), newJob("tick-go", once.Length(time.Second), 0)
	day := s.day.Format(time.DateOnly)

	ctx, cancel := context.WithCancel(context.Background())
	var loops sync.WaitGroup
	// Errors are expected while the host stops, and site.phase detects a client that keeps failing.
	every := func(interval time.Duration, call func()) {
		loops.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(interval) {
				call()
			}
		})
	}
	// The tick needs a loop of its own, because just before midnight daily.Do waits for the next day.
	every(200*time.Millisecond, func() { _ = tick.Do(ctx, s.goJob("tick-go")) })
	every(200*time.Millisecond, func() {
		_ = daily.Do(ctx, s.goJob("daily"))
		_ = backfill.DoFor(ctx, day, s.goJob("backfill"))
	})
	every(300*time.Millisecond, func() { s.commandJob(list, "tick-command", "-period", "1s") })
	every(300*time.Millisecond, func() {
		s.commandJob(list, "daily", "-period", "day")
		s.commandJob(list, "backfill", "-period", "day", "-for", day)
	})
	every(10*time.Millisecond, func() { _ = client.Do(ctx, "ledger", siteTTL, s.writer(2)) })
	every(10*time.Millisecond, func() { _ = client.Lead(ctx, "leader", siteTTL, s.writer(-1)) })

	stop = sync.OnceFunc(func() {
		cancel()
		loops.Wait()
		assert.NoError(t, client.Shutdown(context.Background()))
	})
	t.Cleanup(stop)
	return stop
}

func (s *site) goJob(name string) once.Func {
	return func(_ context.Context, period once.Period, _ *redlock.Lock) error {
		journal, err := os.OpenFile(s.journal, os.O_APPEND|os.O_WRONLY, 0)
		if !assert.NoError(s.t, err) {
			return err
		}
		defer journal.Close()
		fmt.Fprintln(journal, "start", name, period.ID)
		time.Sleep(50 * time.Millisecond)
		fmt.Fprintln(journal, "end", name, period.ID)
		return nil
	}
}

func (s *site) commandJob(list fleet, name string, flags ...string) {
	const script = `echo start $1 $REDLOCK_PERIOD >>"$0"; sleep 0.05; echo end $1 $REDLOCK_PERIOD >>"$0"`
	ttl := siteTTL.String()
	args := slices.Concat([]string{"once", "-ttl", ttl, "-restart-guard", ttl, "-node-timeout", (siteTTL / 10).String(), "-wait", ttl},
		flags, []string{name, "sh", "-c", script, s.journal, name})
	cmd, err := reexec.Command("redlock", "") // fleet.command must run in the test's goroutine
	if !assert.NoError(s.t, err) {
		return
	}
	cmd.Args = append([]string{"redlock"}, args...)
	cmd.Env = append(cmd.Env, "REDLOCK_NODES="+list.urls(), "GORACE=atexit_sleep_ms=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Logf("%s: %v: %s", name, err, out)
	}
}

// writer returns a function that makes the given number of fenced writes. If the number is
// negative, the function writes until its context ends.
func (s *site) writer(count int) func(context.Context, *redlock.Lock) error {
	return func(ctx context.Context, lock *redlock.Lock) error {
		for i := 0; i != count && ctx.Err() == nil; i++ {
			s.write(lock)
			time.Sleep(10 * time.Millisecond)
		}
		return nil
	}
}

// write simulates a write to a store that checks fencing tokens. The store must accept every write
// under a valid lock.
func (s *site) write(lock *redlock.Lock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if lock.Err() != nil {
		return
	}
	name := lock.Name()
	if previous := s.holders[name]; previous != lock {
		if previous != nil {
			assert.Error(s.t, previous.Err(), "two holders of %s", name)
			assert.Greater(s.t, lock.Fence(), previous.Fence(), "the store rejects a valid token of %s", name)
		}
		s.holders[name] = lock
		s.counts[name+" grants"]++
	}
	s.counts[name+" writes"]++
}
