package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/assumptions"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/planfile"
)

type replayMode struct {
	*runner
	file                  string
	nodesGiven, seedGiven bool
}

func newReplayMode(f *flags) (mode, error) {
	if f.schedules > 0 {
		return nil, errors.New("-schedules does not work with -replay; run the file again with another -seed")
	}
	return replayMode{f.runner, f.replay, f.given["nodes"], f.given["seed"]}, nil
}

func (m replayMode) run(ctx context.Context) (outcome, error) {
	p, seed, err := planfile.Read(m.file)
	if err != nil {
		return outcome{}, err
	}
	if m.nodesGiven && m.nodes != p.Nodes {
		return outcome{}, fmt.Errorf(`-nodes %d with -replay of a plan for %d nodes; set "nodes" in the file instead`, m.nodes, p.Nodes)
	}
	if m.seedGiven {
		seed = m.seed
	}
	path, err := m.path(p)
	if err != nil {
		return outcome{}, err
	}
	classify(p)
	m.introduce(p)
	if !p.ExpectSafe {
		return m.runPlan(ctx, p, seed, path)
	}
	m.say("Note: this plan breaks %s, so Redlock does not guarantee safety (docs/guarantees.md).", assumptions.Describe(strings.Split(p.Breaks, ", ")))
	o, err := m.runPlan(ctx, p, seed, path)
	condition := " with " + p.Breaks + " broken"
	if o.status == exitPass {
		condition += ", in this schedule only"
	}
	o.reason = strings.Replace(o.reason, " (plan ", condition+" (plan ", 1)
	return o, err
}

// path returns the folder for the report, which must not replace the history being replayed.
func (m replayMode) path(p *plan.Plan) (string, error) {
	path := m.reportPath(p.Name)
	for isSameFolder(path, filepath.Dir(m.file)) {
		if m.folderGiven {
			return "", fmt.Errorf("-out %s: it contains the history being replayed; choose another folder", path)
		}
		path += "-again"
	}
	return path, nil
}

func isSameFolder(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// classify records which assumptions a plan breaks, unless the plan already expects a violation.
// Without this, the checks would blame the library for effects such as a key that expires late.
func classify(p *plan.Plan) {
	if p.Class == history.OutOfModel && !p.ExpectSafe {
		return
	}
	p.Breaks = cmp.Or(strings.Join(assumptions.Broken(p), ", "), p.Breaks)
	if p.ExpectSafe = p.Breaks != ""; p.ExpectSafe {
		p.Class, p.Expect = history.OutOfModel, "no violation despite breaking "+p.Breaks
	}
}
