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
// Runs use real time. The seed repeats the faults, but not the order of the clients' calls.
package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/publish"
	"github.com/quorumlock/redlock/chaos/internal/stall"
	"github.com/quorumlock/redlock/chaos/internal/workload"
	"github.com/quorumlock/redlock/chaos/report"
)

// A Config describes a run.
type Config struct {
	Scenario Scenario
	Driver   driver.Driver // the lock under test; required
	Name     string        // of the lock, for the report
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
	// with "redlock-chaos:".
	Backend string
	Servers []string
}

// Run runs the scenario once, on a new cluster. It returns an error only if the run could not start
// or finish, for example because the backend does not support a fault or ctx ended. In every case
// it stops the nodes and clients before it returns.
func Run(ctx context.Context, config Config) (*Result, error) {
	if config.Driver == nil {
		return nil, errors.New("Config.Driver is nil")
	}
	if slices.ContainsFunc(config.Checks, func(c Check) bool { return c.Run == nil }) {
		return nil, errors.New("a check in Config.Checks has no Run function")
	}
	c, err := Start(config)
	if err != nil {
		return nil, err
	}
	return c.run(ctx, &config)
}

// run runs the scenario and closes the cluster.
func (c *Cluster) run(ctx context.Context, config *Config) (_ *Result, err error) {
	var folder *report.Folder
	if config.Report != "" {
		if folder, err = report.OpenFolder(config.Report); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	stalls := stall.Start()
	work, err := workload.Run(ctx, workload.Config{
		Setup: c.setup, Cluster: c.backend, Recovery: c.scenario.Recovery,
		Connect: func(ctx context.Context, client int) (driver.Locker, error) {
			return c.connect(ctx, config.Driver, client)
		},
	})
	header, unused := c.header(config, stalls.Take()), c.unusedNodes()
	stalls.Stop()
	if err := errors.Join(err, c.Close()); err != nil {
		return nil, err
	}
	c.setup.Log.Add(history.Event{Kind: history.End})
	result, run := judge(&history.History{Header: header, Events: c.setup.Log.Events()}, c.scenario, c.setup.Plan, unused, work, config.Checks)
	run.Stderr, run.Commit = work.Stderr, publish.Commit()
	if folder == nil {
		result.Summary = report.Summarize(run)
	} else {
		result.Summary, err = publish.Write(folder, run)
	}
	return result, err
}

func (c *Cluster) header(config *Config, longestStall time.Duration) history.Header {
	p := c.setup.Plan
	return history.Header{
		Format: history.Format, Plan: p.Name, Class: p.Class, Expect: c.scenario.Expect, Lock: cmp.Or(config.Name, "custom driver"),
		Backend: cmp.Or(config.Backend, "embedded"), Seed: config.Seed, Nodes: p.Nodes, Quorum: p.Quorum(), Clients: p.Clients,
		Length: p.Length, MaxTTL: p.MaxTTL(), Drift: p.ClientDrift().Factor, Faults: p.Faults(), Forget: p.Forgetful(),
		Timeout: minStall, Noise: longestStall, LossWindow: p.LossWindow(), MinDelay: p.MinDelay(),
	}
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
