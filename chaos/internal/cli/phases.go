package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

const introduction = `This test injects faults while clients contend for locks, then checks the recorded history for
overlaps (two clients holding the same lock), lost updates, leaked keys and slow recovery.
Phase 1 keeps the assumptions in docs/guarantees.md, so any violation is a bug.
`

const aboutPhase2 = `Phase 2 deliberately breaks an assumption to validate the checker, so overlaps there are expected.
`

// defaultMode runs the two phases that the introduction describes.
type defaultMode struct {
	*runner
	attack catalog.Attack // its Faults are those of -faults, which may be empty
}

// The range of -ttl in the default run.
const minTTL, maxTTL = 100 * time.Millisecond, time.Hour

// newDefaultMode returns the default run, or a soak test if it lasts for two rounds or more.
func newDefaultMode(f *flags) (mode, error) {
	attack := catalog.Attack{Nodes: f.nodes, Clients: f.clients, Length: f.duration, Faults: f.faults, TTL: f.ttl, NodeTimeout: f.nodeTimeout}
	round := f.round
	if !f.given["round"] {
		round = attack.Scaled(round)
	}
	if !f.given["duration"] {
		attack.Length = attack.Scaled(attack.Length)
	}

	shortestRun, shortestRound := attack.Scaled(5*time.Second), attack.Scaled(10*time.Second)
	switch {
	case f.given["ttl"] && (f.ttl < minTTL || f.ttl > maxTTL):
		return nil, fmt.Errorf("-ttl %v, want %v to %v", f.ttl, minTTL, maxTTL)
	case 2*f.nodeTimeout > attack.MinTTL():
		return nil, fmt.Errorf("-node-timeout %v needs a -ttl of %v or more", f.nodeTimeout, 2*f.nodeTimeout)
	case f.clients < 2 || f.clients > 20:
		return nil, fmt.Errorf("-clients %d, want 2 to 20", f.clients)
	case attack.Length < shortestRun:
		return nil, fmt.Errorf("-duration %v, want %s or more for this TTL", attack.Length, humanize.Length(shortestRun))
	case round < shortestRound:
		return nil, fmt.Errorf("-round %v, want %s or more for this TTL", round, humanize.Length(shortestRound))
	}
	for _, name := range f.faults {
		switch fault, ok := plan.Find(name); {
		case !ok:
			return nil, unknownFault(name)
		case fault.Drawn == plan.ByName:
			return nil, fmt.Errorf("-faults %s: not part of the default run; plans that use it: %s", name, strings.Join(plansWith(name), ", "))
		case f.backend.name == "urls" && cluster.CanURLs(name) != nil: // before the user is asked to confirm the run
			return nil, fmt.Errorf("-faults: %w", cluster.CanURLs(name))
		}
	}

	m := defaultMode{f.runner, attack}
	if rounds := int(attack.Length / round); rounds >= 2 {
		return &soakMode{defaultMode: m, rounds: rounds}, nil
	}
	return m, nil
}

// unknownFault returns an error that suggests the faults that the user may mean.
func unknownFault(name string) error {
	var all []string
	for _, fault := range plan.Faults {
		all = append(all, fault.Name)
	}

	var usable, elsewhere []string
	for _, similar := range strictyaml.Nearest(name, all) {
		if fault, _ := plan.Find(similar); fault.Drawn == plan.ByName {
			elsewhere = append(elsewhere, similar)
		} else {
			usable = append(usable, similar)
		}
	}

	text := fmt.Sprintf("-faults %q is unknown, see -list", name)
	if len(usable) > 0 {
		text += "; try " + strings.Join(usable, " or ")
	}
	if len(elsewhere) > 0 {
		text += "; a -scenario file can inject " + humanize.Listed(elsewhere)
	}
	return errors.New(text)
}

func plansWith(fault string) (names []string) {
	const seeds = 20 // some plans choose their faults at random
	for _, m := range catalog.All {
		for seed := range uint64(seeds) {
			p := m.Make(seed, 5)
			if slices.Contains(p.Faults(), fault) {
				names = append(names, m.Name)
				break
			}
		}
	}
	return names
}

func (m defaultMode) run(ctx context.Context) (outcome, error) {
	can, err := m.supportedFaults()
	if err != nil {
		return outcome{}, err
	}
	attack, broken := m.attackPlan(m.seed, m.attack.Length, can), m.unsafePlan(can)
	if fault := m.omittedFault(&attack); fault != "" {
		return outcome{}, fmt.Errorf("-duration %v leaves no time for the fault %s; raise it", m.attack.Length, fault)
	}

	// This page replaces that of an earlier run, and remains if the run is interrupted.
	if err := report.WriteIndex(m.folder, exitCannotRun, "the run has not finished", nil); err != nil {
		return outcome{}, err
	}
	m.say("This run takes about %s.", humanize.Length(usualLength(&attack)))
	fmt.Fprint(m.out, introduction, aboutPhase2)
	fmt.Fprintf(m.out, "\n== Phase 1a: %v of faults on %d %s nodes with %d clients, seed %d\n",
		attack.Length.Round(time.Second), m.nodes, m.backend.name, attack.Clients, m.seed)
	return m.runPhases(ctx, &attack, &broken)
}

// attackPlan returns the plan of phase 1a. Without -faults, it has the faults that the backend supports.
func (m defaultMode) attackPlan(seed uint64, length time.Duration, can func(string) bool) plan.Plan {
	attack := m.attack
	attack.Length = length
	if len(attack.Faults) == 0 {
		attack.Faults = slices.DeleteFunc(catalog.AttackFaults(), func(fault string) bool { return !can(fault) })
	}
	return attack.Plan(seed)
}

// omittedFault returns a fault of -faults for which the plan is too short, or "".
func (m defaultMode) omittedFault(p *plan.Plan) string {
	for _, fault := range m.attack.Faults {
		if !slices.Contains(p.Faults(), fault) {
			return fault
		}
	}
	return ""
}

// usualLength returns about how long the default run takes. After the faults, the clients finish their
// holds, and the last keys expire.
func usualLength(attack *plan.Plan) time.Duration {
	const otherPhases = 15 * time.Second
	return (attack.Length + 4*attack.MaxTTL() + otherPhases).Round(5 * time.Second)
}

// supportedFaults returns a function that reports whether the backend supports a fault. It returns
// an error if -faults names an unsupported fault.
func (m defaultMode) supportedFaults() (can func(fault string) bool, err error) {
	c, err := m.backend.probe()
	if err != nil {
		return nil, err
	}
	for _, fault := range m.attack.Faults {
		if err := c.Can(fault); err != nil {
			return nil, errors.Join(fmt.Errorf("-faults: %w", err), c.Close())
		}
	}
	supported := map[string]bool{}
	for _, fault := range plan.Faults {
		supported[fault.Name] = c.Can(fault.Name) == nil
	}
	return func(fault string) bool { return supported[fault] }, c.Close()
}

// runPhases runs the phases of the default run, and writes the page that shows them all.
func (m defaultMode) runPhases(ctx context.Context, attack, broken *plan.Plan) (outcome, error) {
	first, err := m.runPlan(ctx, attack, m.seed, m.folder+"/"+attack.Name)
	if err != nil {
		return first, err
	}
	var rtt, second outcome
	// Simulated time gives a verdict even if a stall made the first plan inconclusive.
	if first.status != exitFail {
		if rtt, err = m.runHighRTT(ctx); err != nil {
			return first, err
		}
	}
	o := first.worse(rtt)
	if o.status == exitPass {
		fmt.Fprintf(m.out, "\n== Phase 2: break assumption %s on purpose; overlaps are expected\n", broken.Breaks)
		m.say("Scenario: %s.", broken.About)
		if second, err = m.runPlan(ctx, broken, m.seed, m.folder+"/"+broken.Name); err != nil {
			return outcome{report: m.folder}, err
		}
		o.reason, o.isQuote = first.evidence, true
	} else {
		m.say("\nPhase 2 was skipped because phase 1 did not pass.")
	}
	o = o.worse(second)
	o.report = m.folder
	folder := func(phase outcome) string { return strings.TrimPrefix(phase.report, m.folder+"/") }
	return o, report.WriteIndex(m.folder, o.status, o.explanation(), []report.Section{
		{Title: "Phase 1a: faults that keep the assumptions", Folder: folder(first)},
		{Title: "Phase 1b: long round trips, in simulated time", Folder: folder(rtt), Auxiliary: true},
		{Title: "Phase 2: an assumption broken on purpose, to validate the checker", Folder: folder(second), Auxiliary: true},
	})
}

// runHighRTT checks the real transport for false outages. It uses simulated time whatever
// the backend is, because in real time a busy machine can exceed any timeout.
func (m defaultMode) runHighRTT(ctx context.Context) (outcome, error) {
	maker, _ := catalog.Named("high-rtt")
	p := maker.Make(m.seed, m.nodes)
	fmt.Fprintf(m.out, "\n== Phase 1b: round trips of up to %v must not cause outages with a %v timeout (simulated)\n",
		2*p.Network.Delay.Max, p.ClientTimeout())
	wire := runner{console: m.console, backend: backend{name: "wire"}}
	return wire.runPlan(ctx, &p, m.seed, m.folder+"/"+p.Name)
}

// unsafePlan returns the plan for phase 2: one that breaks an assumption with faults that the
// backend supports.
func (m defaultMode) unsafePlan(can func(string) bool) (p plan.Plan) {
	for _, name := range []string{"clock-jump", "restart-forget", "client-slow"} {
		maker, _ := catalog.Named(name)
		p = maker.Make(m.seed, m.nodes)
		if !slices.ContainsFunc(p.Faults(), func(fault string) bool { return !can(fault) }) {
			break
		}
	}
	return p
}
