// Package harness tests a Redis lock under faults. It starts Redis nodes, makes several clients
// contend for one lock, kills nodes, drops messages and steps clocks as a [Scenario] says, and checks
// the recorded history.
//
// The lock may be any Go library, through a small [driver.Driver], or any program, through
// [Command]. By default the nodes run inside the test, so nothing has to be installed:
//
//	func TestMyLock(t *testing.T) {
//		s, err := harness.Load("minority-killed")
//		if err != nil {
//			t.Fatal(err)
//		}
//		harness.Test(t, harness.Config{Scenario: s, Driver: myDriver})
//	}
//
// To check a lock against the rules of Redlock, run each scenario of
// [github.com/quorumlock/redlock/chaos/scenarios.Conformance].
//
// Runs use real time. The seed repeats the faults, but not the order of the clients' calls.
package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/explain"
	"github.com/quorumlock/redlock/chaos/internal/anylock/workload"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/timeline"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/stall"
)

// A Config describes a run.
type Config struct {
	Scenario Scenario
	Driver   driver.Driver // the lock under test; required
	Name     string        // the lock's name in the report
	Seed     uint64        // selects targets such as "minority", and the hold times
	Checks   []Check       // run in addition to the built-in checks
	Report   string        // the folder for the report; if empty, Run writes no files

	// Backend says where the nodes run, and Servers configures it:
	//
	//	embedded  miniredis in this process (the default)
	//	process   local processes; Servers are binaries, by default redis-server
	//	docker    containers; Servers are images, by default redis:8
	//	urls      existing servers; Servers are their URLs
	//
	// With urls, only client and network faults are possible, and the name of the lock starts
	// with "redlock-chaos:". With embedded, a Lua script that never ends hangs its node.
	Backend string
	Servers []string

	// SkipExpiry skips the check "expiry", for a lock that has no TTL, such as one that lives as long
	// as its connection. The result says that the check was skipped.
	SkipExpiry bool

	// Log, if not nil, receives a note before the faults start if the lock is too slow for the TTL, or
	// if the run waits for the restart guard.
	Log io.Writer
}

// Run runs the scenario once, on a new cluster. It returns an error only if the run could not start
// or finish, for example because the backend does not support a fault or ctx ended. In every case
// it stops the nodes and clients before it returns.
//
// Run first measures how long the lock takes, on a separate cluster without faults. See
// [Scenario.Scale] and [Result.NeededTTL] for a lock that is too slow for the TTL.
//
// A missed time limit is inconclusive instead of a failure if a stall of the machine can explain it,
// such as a stall of half a second during a wait. The harness measures only its own stalls, so
// a stall of a server or a command can still make a lock miss a time limit.
func Run(ctx context.Context, config Config) (*Result, error) {
	return run(ctx, config, config.newBackend)
}

func run(ctx context.Context, config Config, newBackend backendFunc) (_ *Result, err error) {
	if config.Driver == nil {
		return nil, errors.New("Config.Driver is nil")
	}
	if slices.ContainsFunc(config.Checks, func(c Check) bool { return c.Run == nil }) {
		return nil, errors.New("a check in Config.Checks has no Run function")
	}
	var folder *report.Folder
	if config.Report != "" {
		if folder, err = report.OpenFolder(config.Report); err != nil {
			return nil, err
		}
	}
	speed, err := measure(ctx, config, newBackend)
	if err != nil {
		return nil, err
	}
	scaled := config.fit(speed)
	c, err := start(config, newBackend)
	if err != nil {
		return nil, err
	}
	rec, err := c.recordAndClose(ctx, &config)
	if err != nil {
		return nil, err
	}
	rec.speed, rec.scaled = speed, scaled
	result, input := c.judge(rec, &config)
	if folder == nil {
		result.Summary = report.Summarize(input)
	} else {
		result.Summary, err = folder.Write(input, timeline.Write)
	}
	return result, err
}

// A recording holds the raw data of a finished run.
type recording struct {
	history.History
	work       workload.Result
	transcript *explain.Transcript
	stalls     []history.Span // of the machine
	speed      speed
	scaled     bool // the scenario's times were scaled up for a slow lock
}

// recordAndClose runs the scenario, closes the cluster, and returns the complete recording.
func (c *Cluster) recordAndClose(ctx context.Context, config *Config) (*recording, error) {
	rec, err := c.record(ctx, config)
	if err := errors.Join(err, c.Close()); err != nil {
		return nil, err
	}

	c.setup.Log.Add(history.Event{Kind: history.End})
	rec.Events = c.setup.Log.Events()
	rec.Servers = cluster.Servers(c.backend, c.scenario.Nodes)
	report.Stamp(&rec.Header)
	return rec, nil
}

// record runs the scenario. The recording has no events yet, because closing the cluster may add some.
func (c *Cluster) record(ctx context.Context, config *Config) (_ *recording, err error) {
	work := c.workload(config.Driver)
	work.SkipExpiry = config.SkipExpiry
	work.WarmUp = func() time.Duration { return c.warmUp(config) }
	work.RetryExtend = c.scenario.requires(requireHolds)
	rec := &recording{transcript: &explain.Transcript{Now: c.setup.Log.Now, Redact: work.Redact}}
	work.Blocked = func() { rec.transcript.Inspect(c.scenario.Nodes, c.backend.Read) }
	for client := 1; client <= c.scenario.Clients; client++ {
		for node := 1; node <= c.scenario.Nodes; node++ {
			p := c.backend.Proxy(client, node)
			p.CloseDeadConnections()
			p.Observe(func(args []string) func([]byte, proxy.Kind) {
				return rec.transcript.Add(client, node, args)
			})
		}
	}
	ctx, stop := c.gaps.watch(ctx)
	defer stop()
	stalls := stall.Start()
	defer stalls.Stop()
	rec.work, err = workload.Run(ctx, work)

	for _, s := range stalls.Recent() {
		end := c.setup.Log.Now() - time.Since(s.End)
		rec.stalls = append(rec.stalls, history.Span{From: end - s.Length, To: end})
	}
	rec.Header = c.header(config, stalls.Take())
	return rec, err
}

// warmUp returns how much longer the restart guard keeps the new nodes from voting, and logs that.
func (c *Cluster) warmUp(config *Config) time.Duration {
	left := c.settings.Load().warmUp() - c.setup.Log.Now()
	if left <= 0 || config.Backend == "urls" { // a user's servers have run for longer
		return 0
	}
	config.log("Waiting %s, until the restart guard lets the new nodes vote.", humanize.Length(left))
	return left
}

func (c *Cluster) workload(d driver.Driver) workload.Config {
	return workload.Config{
		Setup: c.setup, Cluster: c.backend, Recovery: c.scenario.Recovery, Passwords: c.passwords(),
		Connect:   func(ctx context.Context, client int) (driver.Locker, error) { return c.connect(ctx, d, client) },
		Connected: func() bool { return len(c.unusedNodes()) < c.scenario.Nodes },
	}
}

func (c *Cluster) header(config *Config, longestStall time.Duration) history.Header {
	p := c.setup.Plan
	h := history.Header{
		Format: history.Format, Plan: p.Name, Class: p.Class, Expect: c.scenario.Expect, Lock: cmp.Or(config.Name, "custom driver"),
		Backend: cmp.Or(config.Backend, "embedded"), Seed: config.Seed, Nodes: p.Nodes, Quorum: p.Quorum(), Clients: p.Clients,
		Length: p.Length, MinTTL: p.MinTTL(), MaxTTL: p.MaxTTL(), Drift: p.ClientDrift().Factor, Faults: p.Faults(), Forget: p.Forgetful(),
		Noise: longestStall, LossWindow: p.LossWindow(), MinDelay: p.MinDelay(), UnusedNodes: c.unusedNodes(),
	}
	c.settings.Load().record(&h)
	return h
}

// Test calls [Run], logs the result, and fails the test unless the verdict is [Pass]. By default the
// report goes to t.ArtifactDir, which "go test -artifacts" keeps.
func Test(t testing.TB, config Config) *Result {
	t.Helper()
	note := ""
	if config.Report == "" {
		config.Report, note = filepath.Join(t.ArtifactDir(), "chaos-report"), " (kept only with go test -artifacts)"
	}
	result, err := Run(t.Context(), config)
	if err != nil {
		t.Fatal("the scenario could not run:", err)
	}
	var text strings.Builder
	_ = result.Summary.WriteText(&text) // a Builder does not fail
	t.Logf("\n%sReport: %s%s", &text, config.Report, note)
	if result.Verdict != Pass {
		t.Errorf("%s: %s", result.Verdict, result.Reason)
	}
	return result
}

// Compare runs the same scenario and seed for each driver, one after another and each on a new
// cluster. The drivers' names replace config.Name, and name subfolders of config.Report. After an
// error, Compare returns the results that it has so far.
func Compare(ctx context.Context, config Config, drivers map[string]driver.Driver) (map[string]*Result, error) {
	results := map[string]*Result{}
	for _, name := range slices.Sorted(maps.Keys(drivers)) {
		one := config
		one.Name, one.Driver = name, drivers[name]
		if config.Report != "" {
			one.Report = filepath.Join(config.Report, name)
		}
		result, err := Run(ctx, one)
		if err != nil {
			return results, fmt.Errorf("%s: %w", name, err)
		}
		results[name] = result
	}
	return results, nil
}
