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

// validateScenario returns an error for a flag that does not apply to -scenario.
func (s *settings) validateScenario() error {
	if s.scenario == "" {
		return errors.New("add -scenario with a file or a name, such as minority-killed")
	}
	if isSimulated(s.backend) {
		return fmt.Errorf("-scenario with -backend %s, want a real-time backend", s.backend)
	}
	for _, name := range []string{"plan", "matrix", "list", "replay", "faults", "round", "jobs", "schedules", "client-processes", "metrics"} {
		if s.chosen[name] {
			return fmt.Errorf("-%s does not apply to -scenario", name)
		}
	}
	return nil
}

// runScenario tests the command of -command, or else our client, under the scenario of -scenario.
func (s *settings) runScenario(ctx context.Context) (outcome, error) {
	config, err := s.harnessConfig()
	if err != nil {
		return outcome{}, err
	}
	s.say("Testing %s under scenario %s on backend %s. %s", config.Name, config.Scenario.Name, s.backend, config.Scenario.Description)
	result, err := harness.Run(ctx, config)
	if err != nil {
		return outcome{}, err
	}
	fmt.Fprintln(s.out)
	o := outcome{status: result.Summary.Exit, reason: result.Reason, report: config.Report}
	if result.Verdict == harness.Inconclusive {
		o.reason, _, _ = strings.Cut(o.reason, "; ") // the checks above have the other causes
	}
	return o, result.Summary.WriteText(s.out)
}

// harnessConfig loads the scenario and applies the flags.
func (s *settings) harnessConfig() (c harness.Config, err error) {
	if c.Scenario, err = harness.Load(s.scenario); err != nil {
		return c, err
	}
	if s.chosen["nodes"] {
		c.Scenario.Nodes = s.nodes
	}
	if s.chosen["clients"] {
		c.Scenario.Clients = s.clients
	}
	if s.chosen["duration"] {
		c.Scenario.Duration = s.duration
	}
	c.Driver, c.Name = harness.Redlock(nil), "redlock"
	if s.chosen["command"] {
		c.Driver, c.Name = harness.Command(s.command), words.Shortened(s.command, 60)
	}
	c.Backend, c.Seed, c.Report = s.backend, s.seed, s.folder
	c.Servers = map[string][]string{"process": s.binaries, "docker": s.images, "urls": s.urls}[s.backend]
	if !s.chosen["out"] {
		file := filepath.Base(s.scenario)
		c.Report = filepath.Join(s.folder, cmp.Or(strings.TrimSuffix(file, filepath.Ext(file)), "scenario"))
	}
	return c, nil
}
