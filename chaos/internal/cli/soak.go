package cli

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/publish"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/traffic"
)

// isSoak reports whether the run is long enough to be checked in rounds.
func (s *settings) isSoak() bool { return s.duration >= 2*s.round }

// warmRounds is the number of rounds that establish the usual resource use.
const warmRounds = 2

// errSoakOver ends a soak at its first violation.
var errSoakOver = errors.New("a round was a violation")

// runSoak injects faults in rounds, on the same nodes and clients. Each round is checked when it ends,
// and only its totals are kept.
func (s *settings) runSoak(ctx context.Context, can func(string) bool) (outcome, error) {
	path := s.folder
	if !s.chosen["out"] {
		path += "/soak"
	}
	folder, err := report.OpenFolder(path)
	if err != nil {
		return outcome{}, err
	}
	rounds := int(s.duration / s.round)
	planOf := func(number int) plan.Plan {
		// Recovery and cleanup follow the faults and are part of the round.
		const rest = 6 * time.Second
		length := max(s.duration/time.Duration(rounds)-rest, 4*time.Second)
		p := plan.Attack(s.seed+uint64(number-1), s.nodes, s.clients, length, s.faults, can)
		p.Name = "soak"
		return p
	}
	first := planOf(1)
	setup := s.setup(&first, s.seed)
	c, err := s.newCluster(s.backend, setup)
	if err != nil {
		return outcome{}, err
	}
	s.say("Soak test: %v of faults in %d rounds on %d %s nodes with %d clients, seed %d.", s.duration, rounds, s.nodes, s.backend, s.clients, s.seed)
	s.say("All assumptions hold. Each round is checked for violations and for memory and goroutine leaks.")
	k := &soakRun{settings: s, folder: folder, plan: &first}
	stop := report.Progress(s.err, s.isTerminal(), func() report.Status { return k.status(setup.Log) })
	err = traffic.Soak(ctx, setup, c, func(number int) (*plan.Plan, uint64) {
		p := planOf(number)
		if number > rounds {
			return nil, 0
		}
		k.begin(&p)
		return &p, s.seed + uint64(number-1)
	}, k.judge)
	stop()
	if err != nil && !errors.Is(err, errSoakOver) {
		return outcome{report: k.worst.report}, err
	}
	return k.conclude()
}

// A soakRun is the state of a running soak test.
type soakRun struct {
	*settings
	folder *report.Folder
	worst  outcome // of the reported round
	why    string  // the details of worst, unless it is a pass

	own, clients history.Use // peak use in the warm-up rounds

	mu   sync.Mutex
	plan *plan.Plan  // of this round; guarded by mu
	sum  report.Soak // guarded by mu
}

func (k *soakRun) begin(p *plan.Plan) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.plan = p
}

// judge checks a round. The report describes the first round with the worst verdict, or the last
// round if all passed.
func (k *soakRun) judge(r traffic.Round) error {
	h := r.History
	h.Backend = k.backend
	k.mu.Lock()
	p := k.plan
	k.mu.Unlock()
	judged, _ := judge(h, p)
	o, why := resultOf(h, &judged).outcome(), judged.Why
	o.report = k.folder.Path()
	run := k.reported(h, &judged, o)
	summary := report.Summarize(run)
	line := report.SoakRound{
		Round: r.Number, Seed: h.Seed, Seconds: summary.Seconds, Verdict: summary.Verdict, Exit: o.status,
		Events: len(h.Events), Counts: summary.Counts, Attacks: summary.Attacks, Own: r.Own,
	}
	for _, c := range r.Clients {
		line.Clients = line.Clients.Most(c)
	}
	growth := check.Outcome{Name: "resource growth", Status: check.Passed}
	if grown := k.grown(&line); grown != "" {
		line.Verdict, line.Exit = grown, exitFail
		o, why = outcome{status: exitFail, reason: grown}, grown
		run.Verdict, growth.Status, growth.Detail = string(check.Violation), check.Failed, grown
	} else if r.Number <= warmRounds {
		growth.Status, growth.Detail = check.Skipped, "warm-up round"
	}
	if k.worst.status == exitPass || severity(o.status) > severity(k.worst.status) {
		run.Exit, run.Reason = o.status, fmt.Sprintf("round %d of a soak test: %s", r.Number, o.explanation())
		run.Checks = append(run.Checks, growth)
		if _, err := publish.Write(k.folder, run); err != nil {
			return err
		}
	}
	if severity(o.status) > severity(k.worst.status) {
		k.worst, k.why = o, fmt.Sprintf("Round %d (seed %d): %s", r.Number, h.Seed, why)
	}
	k.worst.report = k.folder.Path()
	k.mu.Lock()
	k.sum.Add(line)
	k.mu.Unlock()
	if err := k.folder.AppendRound(line); err != nil {
		return err
	}
	if o.status == exitFail {
		return errSoakOver
	}
	return nil
}

// grown describes a leak, or returns "". It compares idle memory, and the goroutines of client
// processes, with the warm-up rounds. Package check covers this process's goroutines.
func (k *soakRun) grown(r *report.SoakRound) string {
	if r.Round <= warmRounds {
		k.own, k.clients = k.own.Most(r.Own), k.clients.Most(r.Clients)
		return ""
	}
	// Allow for the history in memory, whose length varies, and for an extra connection per client.
	grew := func(heap, usual uint64) bool { return heap > usual+usual/2+8<<20 }
	switch {
	case grew(r.Own.Heap, k.own.Heap):
		return fmt.Sprintf("idle heap grew from %d to %d bytes", k.own.Heap, r.Own.Heap)
	case grew(r.Clients.Heap, k.clients.Heap):
		return fmt.Sprintf("a client's idle heap grew from %d to %d bytes", k.clients.Heap, r.Clients.Heap)
	case r.Clients.Goroutines > k.clients.Goroutines+16:
		return fmt.Sprintf("a client's idle goroutines grew from %d to %d", k.clients.Goroutines, r.Clients.Goroutines)
	}
	return ""
}

// status returns the soak's progress and resource use.
func (k *soakRun) status(log *history.Recorder) report.Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	status := statusOf(log, k.plan)
	status.Total = int(k.duration.Seconds())
	status.Overlaps, status.Unchecked = k.sum.Overlaps(), false
	status.Now = history.CurrentUse()
	return status
}

func (k *soakRun) conclude() (outcome, error) {
	fmt.Fprintln(k.out)
	if err := k.sum.WriteText(k.out); err != nil {
		return k.worst, err
	}
	k.say("The report's %s has one line per round.", report.RoundsFile)
	if k.worst.status == exitPass {
		k.worst.reason = fmt.Sprintf("no violation in a soak test of %v (seed %d)", k.duration, k.seed)
	} else {
		k.say("%s", k.why)
	}
	return k.worst, nil
}
