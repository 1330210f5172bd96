package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/publish"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/words"
)

// run runs the mode that the flags select. With an error, only the outcome's report is meaningful.
func (s *settings) run(ctx context.Context) (outcome, error) {
	if s.backend == "urls" {
		if err := s.announce(); err != nil {
			return outcome{}, err
		}
		if !s.yes {
			return outcome{status: exitCannotRun, reason: "nothing was run", advice: "add -yes to run against these servers"}, nil
		}
	}
	if s.metrics != "" {
		if err := s.serveMetrics(); err != nil {
			return outcome{}, err
		}
	}
	switch {
	case s.scenario != "":
		return s.runScenario(ctx)
	case s.plan == quietPlan:
		return s.runQuiet(ctx)
	case s.matrix:
		return s.runMatrix(ctx)
	case s.replay != "":
		return s.runReplay(ctx)
	case s.schedules > 0:
		return s.runSchedules(ctx)
	case s.plan != "" || isSimulated(s.backend):
		p := s.selectedPlan(s.seed)
		s.introduce(p)
		return s.runPlan(ctx, p, s.seed)
	default:
		return s.runDefault(ctx)
	}
}

// selectedPlan returns the plan that -plan names, which is random by default.
func (s *settings) selectedPlan(seed uint64) *plan.Plan {
	maker, _ := plan.Named(cmp.Or(s.plan, "random"))
	p := maker.Make(seed, s.nodes)
	return &p
}

// introduce prints what a plan does and which result is expected.
func (s *settings) introduce(p *plan.Plan) {
	s.say("Plan %s on %s, backend %s: %s.", p.Name, words.Plural(p.Nodes, "node"), s.backend, cmp.Or(p.About, "no description"))
	if p.Class == history.OutOfModel && !p.ExpectSafe {
		s.say("This plan deliberately breaks assumption %s (docs/guarantees.md) to validate the checker.", p.Breaks)
	}
	if p.Expect != "" {
		s.say("Expected: %s.", p.Expect)
	}
}

// runPlan runs one plan, writes the report and prints the result.
func (s *settings) runPlan(ctx context.Context, p *plan.Plan, seed uint64) (outcome, error) {
	path, err := s.path(p)
	if err != nil {
		return outcome{}, err
	}
	folder, err := report.OpenFolder(path)
	if err != nil {
		return outcome{}, err
	}
	h, err := s.record(ctx, p, seed)
	if err != nil {
		return outcome{}, err
	}
	judged, rates := judge(h, p)
	o := resultOf(h, &judged).outcome()
	o.report = path
	run := s.reported(h, &judged, o)
	run.Pace = pace(rates)
	summary, err := publish.Write(folder, run)
	if err != nil {
		return outcome{}, err
	}
	fmt.Fprintln(s.out)
	if err := summary.WriteText(s.out); err != nil {
		return outcome{report: path}, err
	}
	if !judged.Verdict.OK() {
		s.printDetails(judged.Missing)
	}
	return o, nil
}

// path returns the folder for the plan's report: -out itself, or a subfolder, because the default
// run writes three reports. It is never the folder of the history being replayed.
func (s *settings) path(p *plan.Plan) (string, error) {
	if s.chosen["out"] && (s.plan != "" || s.replay != "" || isSimulated(s.backend)) {
		if s.hasReplayed(s.folder) {
			return "", fmt.Errorf("-out %s: it contains the history being replayed; choose another folder", s.folder)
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
func (s *settings) reported(h *history.History, judged *check.Report, o outcome) report.Run {
	return report.Run{
		History: h, Marks: publish.Marks(judged.Findings), Verdict: string(judged.Verdict),
		Exit: o.status, Reason: o.explanation(), Checks: judged.Checks,
		Found:  map[report.MarkKind]int{report.Overlap: judged.Stats.Overlaps},
		Commit: publish.Commit(), Contended: judged.Stats.Contended,
		Replay: fmt.Sprintf("go run ./chaos -backend %s%s%s -replay %s/%s", s.backend, s.backendFlags(), s.apartFlag(), o.report, report.HistoryFile),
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

func (s *settings) isTerminal() bool {
	f, ok := s.err.(*os.File)
	return ok && report.Terminal(f)
}
