package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
)

const introduction = `This test injects faults while clients contend for locks, then checks the recorded history for
overlaps (two clients holding the same lock), lost updates, leaked keys and slow recovery.
Phase 1 keeps the assumptions in docs/guarantees.md, so any violation is a bug.
`

const aboutPhase2 = `Phase 2 deliberately breaks an assumption to validate the checker, so overlaps there are expected.
`

// runDefault runs both phases of the default run, or a soak if -duration is long enough.
func (s *settings) runDefault(ctx context.Context) (outcome, error) {
	c, err := s.probe(s.backend)
	if err != nil {
		return outcome{}, err
	}
	can := func(fault string) bool { return c.Can(fault) == nil }
	for _, fault := range s.faults {
		if err := c.Can(fault); err != nil {
			return outcome{}, errors.Join(fmt.Errorf("-faults: %w", err), c.Close())
		}
	}
	attack := plan.Attack(s.seed, s.nodes, s.clients, s.duration, s.faults, can)
	broken := s.breaker(can)
	if err := c.Close(); err != nil {
		return outcome{}, err
	}
	if s.isSoak() {
		return s.runSoak(ctx, can)
	}
	// This page replaces that of an earlier run, and remains if the run is interrupted.
	if err := report.WriteIndex(s.folder, exitCannotRun, "the run has not finished", nil); err != nil {
		return outcome{}, err
	}
	fmt.Fprint(s.out, introduction, aboutPhase2)
	fmt.Fprintf(s.out, "\n== Phase 1a: %v of faults on %d %s nodes with %d clients, seed %d\n",
		s.duration, s.nodes, s.backend, s.clients, s.seed)
	return s.runPhases(ctx, &attack, &broken)
}

// runPhases runs the phases of the default run, and writes the page that shows them all.
func (s *settings) runPhases(ctx context.Context, attack, broken *plan.Plan) (outcome, error) {
	first, err := s.runPlan(ctx, attack, s.seed)
	if err != nil {
		return first, err
	}
	var rtt, second outcome
	// Simulated time gives a verdict even if a stall made the first plan inconclusive.
	if first.status != exitFail {
		if rtt, err = s.runHighRTT(ctx); err != nil {
			return first, err
		}
	}
	o := first.worse(rtt)
	if o.status == exitPass {
		fmt.Fprintf(s.out, "\n== Phase 2: break assumption %s on purpose; overlaps are expected\n", broken.Breaks)
		s.say("Scenario: %s.", broken.About)
		if second, err = s.runPlan(ctx, broken, s.seed); err != nil {
			return outcome{report: s.folder}, err
		}
		o.reason = "no violation in phase 1, and the checker detected the one forced in phase 2"
	} else {
		s.say("\nPhase 2 was skipped because phase 1 did not pass.")
	}
	o = o.worse(second)
	o.report = s.folder
	folder := func(phase outcome) string { return strings.TrimPrefix(phase.report, s.folder+"/") }
	return o, report.WriteIndex(s.folder, o.status, o.explanation(), []report.Section{
		{Title: "Phase 1a: faults that keep the assumptions", Folder: folder(first)},
		{Title: "Phase 1b: long round trips, in simulated time", Folder: folder(rtt)},
		{Title: "Phase 2: an assumption broken on purpose, to validate the checker", Folder: folder(second)},
	})
}

// runHighRTT checks the real transport for false outages. It uses simulated time whatever
// the backend is, because in real time a busy machine can exceed any timeout.
func (s *settings) runHighRTT(ctx context.Context) (outcome, error) {
	maker, _ := plan.Named("high-rtt")
	p := maker.Make(s.seed, s.nodes)
	fmt.Fprintf(s.out, "\n== Phase 1b: round trips of up to %v must not cause false outages (simulated time)\n",
		2*p.Network.Delay.Max)
	wire := settings{out: s.out, err: s.err, backend: "wire", folder: s.folder}
	return wire.runPlan(ctx, &p, s.seed)
}

// breaker returns the plan for phase 2: one that breaks an assumption with faults that the backend
// supports.
func (s *settings) breaker(can func(string) bool) (p plan.Plan) {
	for _, name := range []string{"clock-jump", "restart-forget", "client-slow"} {
		maker, _ := plan.Named(name)
		p = maker.Make(s.seed, s.nodes)
		if !slices.ContainsFunc(p.Faults(), func(fault string) bool { return !can(fault) }) {
			break
		}
	}
	return p
}
