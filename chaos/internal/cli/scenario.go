package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/words"
)

// scenarioMode tests a command, or else our client, under a scenario.
type scenarioMode struct {
	console
	file      string
	overrides harness.Scenario // the nonzero fields replace those of the file
	config    harness.Config   // without the scenario
}

func newScenarioMode(f *flags) (mode, error) {
	b := &f.backend
	switch others := f.givenAmong("plan", "matrix", "list", "replay", "faults", "round", "jobs", "schedules", "client-processes", "metrics"); {
	case f.scenario == "":
		return nil, errors.New("add -scenario with a file or a name, such as minority-killed")
	case len(others) > 0:
		return nil, fmt.Errorf("-%s does not apply to -scenario", others[0])
	case b.isSimulated():
		return nil, fmt.Errorf("-scenario with -backend %s, want a real-time backend", b.name)
	case f.nodes == 0 || f.clients == 0 || f.duration == 0: // the harness checks other values
		return nil, errors.New("-nodes, -clients and -duration must not be zero")
	}
	name := strings.TrimSuffix(filepath.Base(f.scenario), filepath.Ext(f.scenario))
	m := scenarioMode{console: f.console, file: f.scenario, config: harness.Config{
		Driver: harness.Redlock(nil), Name: "redlock", Seed: f.seed, Report: f.reportPath(cmp.Or(name, "scenario")),
		Backend: b.name, Servers: map[string][]string{"process": b.binaries, "docker": b.images, "urls": b.urls}[b.name],
	}}
	if f.given["command"] {
		m.config.Driver, m.config.Name = harness.Command(f.command), words.Shortened(f.command, 60)
	}
	if f.given["nodes"] {
		m.overrides.Nodes = f.nodes
	}
	if f.given["clients"] {
		m.overrides.Clients = f.clients
	}
	if f.given["duration"] {
		m.overrides.Duration = f.duration
	}
	return m, nil
}

func (m scenarioMode) run(ctx context.Context) (outcome, error) {
	s, err := harness.Load(m.file)
	if err != nil {
		return outcome{}, err
	}
	s.Nodes = cmp.Or(m.overrides.Nodes, s.Nodes)
	s.Clients = cmp.Or(m.overrides.Clients, s.Clients)
	s.Duration = cmp.Or(m.overrides.Duration, s.Duration)
	m.config.Scenario = s
	m.say("Testing %s under scenario %s on backend %s. %s", m.config.Name, s.Name, m.config.Backend, s.Description)
	result, err := harness.Run(ctx, m.config)
	if err != nil {
		return outcome{}, err
	}
	fmt.Fprintln(m.out)
	o := outcome{status: result.Summary.Exit, reason: result.Reason, report: m.config.Report}
	if result.Verdict == harness.Inconclusive {
		o.reason, _, _ = strings.Cut(o.reason, "; ")
		o.advice = "see above"
	}
	return o, result.Summary.WriteText(m.out)
}
