package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/timeline"
)

// run does what the flags say, and returns the exit status.
func (s *settings) run(ctx context.Context) (status int, err error) {
	if s.backend == "urls" && !s.list {
		if goOn, err := s.announce(); err != nil || !goOn {
			return exitCannotRun, err
		}
	}
	if s.metrics != "" && !s.list {
		if err := s.serveMetrics(); err != nil {
			return exitCannotRun, err
		}
	}
	switch {
	case s.list:
		return s.printList()
	case s.plan == quietPlan:
		return s.runQuiet(ctx)
	case s.matrix:
		return s.runMatrix(ctx)
	case s.replay != "":
		p, seed, err := readPlan(s.replay)
		if err != nil {
			return 0, err
		}
		return s.runPlan(ctx, p, seed)
	case s.schedules > 0:
		return s.runSchedules(ctx)
	case s.plan != "" || isSimulated(s.backend):
		name := s.plan
		if name == "" {
			name = "random"
		}
		maker, _ := plan.Named(name)
		p := maker.Make(s.seed, s.nodes)
		return s.runPlan(ctx, &p, s.seed)
	default:
		return s.runAttack(ctx)
	}
}

// readPlan reads a plan, and the seed, from a history or from a plan's file.
func readPlan(path string) (*plan.Plan, uint64, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, 0, err
	}
	var header history.Header
	dec := json.NewDecoder(bytes.NewReader(data))
	if err := dec.Decode(&header); err != nil {
		return nil, 0, fmt.Errorf("%s: %w", path, err)
	}
	raw, seed := []byte(header.PlanData), header.Seed
	if raw == nil {
		raw = data
	}
	var p plan.Plan
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, 0, fmt.Errorf("%s: %w", path, err)
	}
	return &p, seed, p.Validate()
}

// runAttack runs the default attack, the check for false outages, and then a plan that breaks an assumption.
func (s *settings) runAttack(ctx context.Context) (int, error) {
	fmt.Fprintf(s.out, "The claim: as long as the assumptions of docs/guarantees.md hold, no two clients believe at one time\n"+
		"that they hold the same lock. The attack: %v on %d %s nodes with %d clients, seed %d.\n\n",
		s.duration, s.nodes, s.backend, s.clients, s.seed)
	c, err := s.probe(s.backend)
	if err != nil {
		return 0, err
	}
	can := func(fault string) bool { return c.Can(fault) == nil }
	for _, fault := range s.faults {
		if err := c.Can(fault); err != nil {
			return 0, errors.Join(fmt.Errorf("-faults: %w", err), c.Close())
		}
	}
	attack := plan.Attack(s.seed, s.nodes, s.clients, s.duration, s.faults, can)
	maker := s.breaker(can)
	if err := c.Close(); err != nil {
		return 0, err
	}
	if s.isSoak() {
		return s.runSoak(ctx, can)
	}
	status, err := s.runPlan(ctx, &attack, s.seed)
	if err != nil || status == exitViolation {
		return status, err
	}
	// Simulated time gives a verdict even if a stall made the attack inconclusive.
	if status, err := s.runHighRTT(ctx); err != nil || status != exitAsPromised {
		return status, err
	}
	if status != exitAsPromised {
		fmt.Fprintf(s.out, "\n%s: plan %s, see above\n", check.ProvedNothing, attack.Name)
		return status, nil
	}
	broken := maker.Make(s.seed, s.nodes)
	fmt.Fprintf(s.out, "\nThe same checks where assumption %s does not hold: %s.\n\n", broken.Breaks, broken.About)
	return s.runPlan(ctx, &broken, s.seed)
}

// breaker returns a plan out of model that the backend can do, to follow the attack.
func (s *settings) breaker(can func(string) bool) (maker plan.Maker) {
	for _, name := range []string{"clock-jump", "restart-forget", "client-slow"} {
		maker, _ = plan.Named(name)
		p := maker.Make(s.seed, s.nodes)
		if !slices.ContainsFunc(p.Faults(), func(fault string) bool { return !can(fault) }) {
			break
		}
	}
	return maker
}

// runPlan runs one plan, writes the report and prints the result.
func (s *settings) runPlan(ctx context.Context, p *plan.Plan, seed uint64) (int, error) {
	path, err := s.path(p)
	if err != nil {
		return 0, err
	}
	folder, err := report.OpenFolder(path)
	if err != nil {
		return 0, err
	}
	h, err := s.record(ctx, p, seed)
	if err != nil {
		return 0, err
	}
	judged, rates := judge(h, p)
	status := exitOf(judged.Verdict)
	run := s.reported(h, &judged, path)
	run.Pace = pace(rates)
	summary, err := folder.Write(run, pictures(run))
	if err != nil {
		return 0, err
	}
	if err := summary.WriteText(s.out); err != nil {
		return 0, err
	}
	fmt.Fprintf(s.out, "\nreport: %s\n", path)
	if status != exitAsPromised {
		for _, missing := range judged.Missing {
			fmt.Fprintln(s.out, "missing:", missing)
		}
		fmt.Fprintln(s.out, "again: ", run.Replay)
	}
	return status, nil
}

// pictures returns what draws the run.
func pictures(run report.Run) report.Pictures {
	return report.Pictures{
		Timeline:  func(w io.Writer) error { return timeline.Write(w, run) },
		Porcupine: func(w io.Writer) error { return check.Draw(run.History, w) },
	}
}

// path returns the folder for the plan's report: the folder of the flag, or one within it, since the
// default attack makes three reports. It is never the folder of the history that is replayed.
func (s *settings) path(p *plan.Plan) (string, error) {
	if s.chosen["out"] && (s.plan != "" || s.replay != "" || isSimulated(s.backend)) {
		if s.hasReplayed(s.folder) {
			return "", fmt.Errorf("-out %s: it has the history that is to be replayed; choose another folder", s.folder)
		}
		return s.folder, nil
	}
	path := s.folder + "/" + p.Name
	for s.hasReplayed(path) {
		path += "-again"
	}
	return path, nil
}

// hasReplayed reports whether the file of -replay is in the folder.
func (s *settings) hasReplayed(folder string) bool {
	if s.replay == "" {
		return false
	}
	of, err := os.Stat(filepath.Dir(s.replay))
	if err != nil {
		return false
	}
	there, err := os.Stat(folder)
	return err == nil && os.SameFile(of, there)
}

// reported returns the input of the report.
func (s *settings) reported(h *history.History, judged *check.Report, path string) report.Run {
	return report.Run{
		History: h, Marks: marks(judged), Verdict: string(judged.Verdict), Exit: exitOf(judged.Verdict),
		Found:  map[report.MarkKind]int{report.Overlap: judged.Stats.Overlaps},
		Commit: commit(), Contended: judged.Stats.Contended,
		Replay: fmt.Sprintf("go run ./chaos -backend %s%s%s -replay %s/%s", s.backend, s.backendFlags(), s.apartFlag(), path, report.HistoryFile),
	}
}

// backendFlags returns the flags that the backend needs, without passwords.
func (s *settings) backendFlags() string {
	switch {
	case s.backend == "urls":
		return " -urls URLS -yes"
	case s.chosen["image"]:
		return " -image " + strings.Join(s.images, ",")
	default:
		return ""
	}
}

// apartFlag returns the flag that makes clients processes, if it was given.
func (s *settings) apartFlag() string {
	if s.apart {
		return " -client-processes"
	}
	return ""
}

func exitOf(v check.Verdict) int {
	switch {
	case v.OK():
		return exitAsPromised
	case v == check.ProvedNothing:
		return exitProvedNothing
	default:
		return exitViolation
	}
}

func (s *settings) isTerminal() bool {
	f, ok := s.err.(*os.File)
	return ok && report.Terminal(f)
}

// marks returns the findings for the report, which finds stale writes and lost updates itself.
func marks(r *check.Report) (marks []report.Mark) {
	for _, f := range r.Findings {
		kind := report.Note
		switch f.Check {
		case check.CheckOverlap:
			kind = report.Overlap
		case check.CheckStore:
			kind = report.LostUpdate
		}
		marks = append(marks, report.Mark{Kind: kind, Name: f.Name, From: f.From, To: f.To, Clients: f.Clients, Text: f.Text})
	}
	return marks
}

// commit returns the version of the code, if the build knows it.
func commit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, setting := range info.Settings {
		if setting.Key == "vcs.revision" {
			return setting.Value
		}
	}
	return ""
}
