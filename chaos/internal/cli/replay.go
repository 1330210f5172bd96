package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/assume"
	"github.com/quorumlock/redlock/chaos/internal/planfile"
	"github.com/quorumlock/redlock/chaos/plan"
)

// runReplay runs the plan in the file of -replay.
func (s *settings) runReplay(ctx context.Context) (outcome, error) {
	if s.schedules > 0 {
		return outcome{}, errors.New("-schedules does not work with -replay; run the file again with another -seed")
	}
	p, seed, err := planfile.Read(s.replay)
	if err != nil {
		return outcome{}, err
	}
	if s.chosen["nodes"] && s.nodes != p.Nodes {
		return outcome{}, fmt.Errorf(`-nodes %d with -replay of a plan for %d nodes; set "nodes" in the file instead`, s.nodes, p.Nodes)
	}
	if s.chosen["seed"] {
		seed = s.seed
	}
	classify(p)
	s.introduce(p)
	if !p.ExpectSafe {
		return s.runPlan(ctx, p, seed)
	}
	s.say("Note: this plan breaks %s, so Redlock does not guarantee safety (docs/guarantees.md).", assume.Describe(strings.Split(p.Breaks, ", ")))
	o, err := s.runPlan(ctx, p, seed)
	o.reason = strings.Replace(o.reason, " (plan ", " with "+p.Breaks+" broken (plan ", 1)
	return o, err
}

// classify finds the assumptions that a plan breaks, unless the plan expects a violation. The checks
// must know of them, or they would blame the library for effects such as a key that expires late.
func classify(p *plan.Plan) {
	if p.Class == history.OutOfModel && !p.ExpectSafe {
		return
	}
	p.Breaks = cmp.Or(strings.Join(assume.Broken(p), ", "), p.Breaks)
	if p.ExpectSafe = p.Breaks != ""; p.ExpectSafe {
		p.Class, p.Expect = history.OutOfModel, "no violation despite breaking "+p.Breaks
	}
}
