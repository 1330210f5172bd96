package cli

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/cluster"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/table"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/scenarios"
	"github.com/quorumlock/redlock/chaos/sim"
)

// printList lists faults, scenarios and plans.
func (s *settings) printList() error {
	clusters, unavailable := map[string]cluster.Cluster{}, []string(nil)
	for _, backend := range backends {
		if backend == "sim" || backend == "urls" { // nothing to probe
			continue
		}
		c, err := s.probe(backend)
		if err != nil {
			unavailable = append(unavailable, fmt.Sprintf("-backend %s is unavailable: %v", backend, err))
			continue
		}
		defer c.Close()
		clusters[backend] = c
	}
	faults := table.New("FAULT", "BACKENDS", "EFFECT")
	for _, f := range plan.Faults {
		faults.Add(f.Name, cmp.Or(strings.Join(where(clusters, f), " "), "none on this machine"), f.About)
	}
	if err := faults.WriteText(s.out); err != nil {
		return err
	}
	for _, text := range unavailable {
		s.say("\n%s", text)
	}
	if err := s.printScenarios(); err != nil {
		return err
	}
	s.say("\nPlans that keep the assumptions (A0 to A5 in docs/guarantees.md); any violation is a bug:")
	kept, broken := table.New("PLAN", "SCENARIO", "EXPECTED"), table.New("PLAN", "BREAKS", "SCENARIO", "EXPECTED")
	for _, m := range plan.Catalog {
		if p := m.Make(s.seed, s.nodes); p.Class == history.OutOfModel {
			broken.Add(p.Name, p.Breaks, p.About, p.Expect)
		} else {
			kept.Add(p.Name, p.About, p.Expect)
		}
	}
	kept.Add(quietPlan, "idle connections are closed, dropped or broken by restarts and outages between jobs (-backend process)", quietExpect)
	if err := kept.WriteText(s.out); err != nil {
		return err
	}
	s.say("\nPlans that deliberately break an assumption; the checker must detect the violation:")
	return broken.WriteText(s.out)
}

func (s *settings) printScenarios() error {
	s.say("\nScenarios for -scenario, which can test any lock:")
	list := table.New("NAME", "DESCRIPTION")
	for _, name := range scenarios.Names() {
		scenario, err := harness.Load(name)
		if err != nil {
			return err
		}
		list.Add(name, scenario.Description)
	}
	return list.WriteText(s.out)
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

// probe returns a one-node cluster, to query which faults the backend supports.
func (s *settings) probe(backend string) (cluster.Cluster, error) {
	p := plan.Plan{Name: "probe", Nodes: 1}
	setup := cluster.Setup{Plan: &p, Log: history.NewRecorder(func() time.Duration { return 0 })}
	return s.newCluster(backend, setup)
}
