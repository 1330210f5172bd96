package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

// A trial is a row of the matrix: an assumption that is kept or broken, and the plan that does so.
type trial struct{ assumption, plan string }

var trials = []trial{
	{"all kept", "random"},
	{"A0 kept: same node lists", "calm"},
	{"A0 broken: node lists differ", "unlike-lists"},
	{"A1 kept: 1% clock drift", "drift"},
	{"A1 broken: node clock jumps", "clock-jump"},
	{"A1 kept: LossGuard", "guarded-jump"},
	{"A1 broken: clock strobes", "clock-strobe"},
	{"A1 kept: LossGuard", "guarded-strobe"},
	{"A1 broken: fast node clocks", "clock-fast"},
	{"A1 broken: slow client clock", "client-slow"},
	{"A2 kept: late empty restart", "restart-late"},
	{"A2 kept: tolerated data loss", "slack"},
	{"A2 broken: empty restart", "restart-forget"},
	{"A2 kept: RestartGuard", "restart-guard"},
	{"A2 kept: LossGuard", "guarded-forget"},
	{"A2 broken: one node flushed", "flush-one"},
	{"A2 kept: LossGuard", "guarded-flush"},
	{"A2 broken: all nodes flushed", "guarded-wipe"},
	{"A2 broken: majority flushed", "flush-majority"},
	{"A2 broken: majority evicted", "evict-majority"},
	{"A3: loss, delay, duplicates", "network"},
	{"A3: asymmetric partitions", "partition"},
	{"A4 kept: short pause", "short-pause"},
	{"A4 broken: pause past expiry", "long-pause"},
	{"A5 kept: counters intact", "wall-clocks"},
	{"A5 kept: wall clocks right", "right-clocks"},
	{"A5 broken: neither holds", "lost-fences"},
}

type matrixMode struct {
	*runner
	seeds int // the number of seeds per trial
}

func newMatrixMode(f *flags) mode {
	if f.backend.isSimulated() {
		return matrixMode{f.runner, cmp.Or(f.schedules, 20)}
	}
	return matrixMode{f.runner, 1}
}

func (m matrixMode) run(ctx context.Context) (outcome, error) {
	m.say("Each plan keeps or deliberately breaks one assumption (A0 to A5 in docs/guarantees.md).")
	m.say("Where an assumption is broken, a violation is expected and the checker must detect it.")
	m.say("Backend %s, %d nodes, %s per plan starting at %d.", m.backend.name, m.nodes, humanize.Plural(m.seeds, "seed"), m.seed)
	var matrix report.Matrix
	worst := outcome{status: exitPass}
	skipped := 0
	for i, t := range trials {
		line, r, err := m.try(ctx, t)
		progress := r.verdict.Label()
		switch {
		case errors.Is(err, cluster.ErrCannot):
			line.Verdict, progress = "skipped", "skipped: "+err.Error()
			skipped++
		case err != nil:
			return outcome{}, err
		default:
			line.Verdict, worst = string(r.verdict), worst.worse(r.outcome())
		}
		fmt.Fprintln(m.err, humanize.Paragraph("", fmt.Sprintf("[%d/%d] %s: %s", i+1, len(trials), t.plan, progress)))
		if err == nil && !r.verdict.OK() {
			m.printReplay(r)
		}
		matrix = append(matrix, line)
	}
	fmt.Fprintln(m.out)
	if err := matrix.WriteText(m.out); err != nil {
		return outcome{}, err
	}
	m.say("(lost if fenced: updates lost by a store that checks fencing tokens; " +
		"breaking A5 makes fencing tokens too small and causes no overlaps)")
	if worst.status == exitPass {
		worst.reason = fmt.Sprintf("all %d plans gave the expected result", len(trials))
		if skipped > 0 {
			worst.reason = fmt.Sprintf("%s gave the expected result; skipped %d that this backend cannot run",
				humanize.Plural(len(trials)-skipped, "plan"), skipped)
		}
	}
	worst.report = filepath.Join(m.folder, "matrix.md")
	if err := writeMatrix(worst.report, matrix); err != nil {
		return outcome{}, err
	}
	return worst, nil
}

func writeMatrix(path string, m report.Matrix) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	var page bytes.Buffer
	if err := m.WriteMarkdown(&page); err != nil {
		return err
	}
	return os.WriteFile(path, page.Bytes(), 0o666)
}

// try runs one trial. It returns the row's counts and the worst result among the seeds.
func (m matrixMode) try(ctx context.Context, t trial) (report.Line, result, error) {
	line := report.Line{Assumption: t.assumption, Plan: t.plan}
	if m.backend.isSimulated() {
		sum := newTally()
		if err := m.runSeeds(ctx, sum, t.plan, m.seeds); err != nil {
			return line, result{}, err
		}
		line.Grants, line.Overlaps, line.LostUpdates, line.FencedLost = sum.sum.Grants, sum.sum.Overlaps, sum.sum.LostUpdates, sum.sum.FencedLost
		if sum.worst != nil {
			return line, simulatedResult(t.plan, sum.worst), nil
		}
		return line, result{plan: t.plan, verdict: slices.Collect(maps.Keys(sum.verdicts))[0]}, nil
	}
	maker, _ := catalog.Named(t.plan)
	p := maker.Make(m.seed, m.nodes)
	silent := *m.runner
	silent.err = io.Discard
	h, err := silent.record(ctx, &p, m.seed)
	if err != nil {
		return line, result{}, err
	}
	judged, _ := judge(h, &p)
	line.Grants, line.Overlaps, line.LostUpdates, line.FencedLost = judged.Stats.Grants, judged.Stats.Overlaps, judged.Stats.Damage.Lost, judged.Stats.Numbers.Lost
	return line, resultOf(h, &judged), nil
}
