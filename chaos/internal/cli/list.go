package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/chaos/scenarios"
)

type listMode struct{ *runner }

func (m listMode) run(context.Context) (outcome, error) {
	return outcome{status: exitPass}, cmp.Or(m.printScenarios(), m.printFaults(), m.printPlans())
}

func (m listMode) printFaults() error {
	clusters, unavailable := map[string]cluster.Cluster{}, []string(nil)
	b := m.backend
	for _, b.name = range backends {
		if b.name == "sim" || b.name == "urls" { // nothing to probe
			continue
		}
		c, err := b.probe()
		if err != nil {
			unavailable = append(unavailable, fmt.Sprintf("-backend %s is unavailable: %v", b.name, err))
			continue
		}
		defer c.Close()
		clusters[b.name] = c
	}
	m.say("\nFaults, for scenario files and -faults:")
	faults := humanize.NewTable("FAULT", "BACKENDS", "EFFECT")
	for _, f := range plan.Faults {
		faults.Add(f.Name, cmp.Or(strings.Join(where(clusters, f), " "), "none on this machine"), f.About)
	}
	if err := faults.WriteText(m.out); err != nil {
		return err
	}
	for _, text := range unavailable {
		m.say("\n%s", text)
	}
	return nil
}

func (m listMode) printPlans() error {
	m.say("\nPlans that keep the assumptions (A0 to A5 in docs/guarantees.md); any violation is a bug:")
	kept, broken := humanize.NewTable("PLAN", "SCENARIO", "EXPECTED"), humanize.NewTable("PLAN", "BREAKS", "SCENARIO", "EXPECTED")
	for _, maker := range catalog.All {
		if p := maker.Make(m.seed, m.nodes); p.Class == history.OutOfModel {
			broken.Add(p.Name, p.Breaks, p.About, p.Expect)
		} else {
			kept.Add(p.Name, p.About, p.Expect)
		}
	}
	kept.Add(quietPlan, "idle connections are closed, dropped or broken by restarts and outages between jobs (-backend process)", quietExpect)
	if err := kept.WriteText(m.out); err != nil {
		return err
	}
	m.say("\nPlans that deliberately break an assumption; the checker must detect the violation:")
	return broken.WriteText(m.out)
}

func (m listMode) printScenarios() error {
	m.say("Scenarios for -scenario, which can test any lock. The name of a set stands for its scenarios:")
	list := humanize.NewTable("NAME", "SETS", "BREAKS", "REQUIRES", "DESCRIPTION")
	for _, name := range scenarios.Names() {
		scenario, p, err := loadShipped(name)
		if err != nil {
			return err
		}
		list.Add(name, cmp.Or(strings.Join(setsWith(name), " "), "-"), cmp.Or(strings.TrimPrefix(p.Breaks, "assumption "), "-"), cmp.Or(scenario.Require, "-"), scenario.Description)
	}
	return list.WriteText(m.out)
}

// where returns the backends that support the fault on this machine.
func where(clusters map[string]cluster.Cluster, f plan.Fault) (names []string) {
	for _, name := range backends {
		c := clusters[name]
		if name == "urls" && cluster.CanURLs(f.Name) == nil {
			names = append(names, name)
			continue
		}
		if name == "sim" && sim.Can(f.Name) == nil || c != nil && (f.On.OfClients() || c.Can(f.Name) == nil) {
			names = append(names, name)
		}
	}
	return names
}
