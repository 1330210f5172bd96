package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/assume"
	"github.com/quorumlock/redlock/chaos/internal/strict"
	"github.com/quorumlock/redlock/chaos/plan"
)

// runReplay runs the plan in the file of -replay.
func (s *settings) runReplay(ctx context.Context) (outcome, error) {
	if s.schedules > 0 {
		return outcome{}, errors.New("-schedules does not work with -replay; run the file again with another -seed")
	}
	p, seed, err := readPlan(s.replay)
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

// readPlan reads a plan and its seed from a file that starts with a header, as histories and
// minimized plans do. Any other file is a plan by itself, with the default seed.
func readPlan(path string) (*plan.Plan, uint64, error) {
	in, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer in.Close()
	data, err := io.ReadAll(io.LimitReader(in, 2*strict.MaxSize)) // enough for a header with the largest plan
	if err != nil {
		return nil, 0, err
	}
	header, p := history.Header{Seed: 1}, defaultPlan()
	_ = json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(data, []byte("\ufeff")))).Decode(&header) // other files are decoded as plans
	switch {
	case header.Lock != "":
		return nil, 0, fmt.Errorf("%s: the history of a scenario contains no plan; rerun with the same -scenario and -seed %d", path, header.Seed)
	case header.PlanData != nil:
		before, _, _ := bytes.Cut(data, header.PlanData)
		data = append(bytes.Repeat([]byte("\n"), bytes.Count(before, []byte("\n"))), header.PlanData...) // keeps the line numbers
		p.Floors.EachFault = 0                                                                           // a header omits a zero
	case header.Format != 0:
		return nil, 0, fmt.Errorf("%s: the file contains no plan; want a history.jsonl with plan_data, or a plan", path)
	}
	f := &strict.File{Name: path, Nanoseconds: true}
	if err := strict.Decode(f, bytes.NewReader(data), p); err != nil {
		return nil, 0, err
	}
	complete(f, p)
	err = matches("name", p.Name, `^[^./\\\p{Cc}][^/\\\p{Cc}]*$`, "a folder name without slashes, control characters or a leading dot")
	if header.PlanData == nil { // a recorded plan has run before, perhaps in a release without these limits
		err = cmp.Or(err, checkLimits(p))
	}
	return p, header.Seed, f.Locate(cmp.Or(err, p.Validate()))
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

// expectSafe revises the verdict on a plan with ExpectSafe, for which the checker expects a violation.
func expectSafe(r *check.Report) {
	switch r.Verdict {
	case check.UnsafeDetected:
		r.Verdict = check.Violation
	case check.Unexpected:
		r.Verdict = check.AsPromised
	default:
	}
}

// defaultPlan returns the values of the fields that a file omits, taken from the named plans.
// Fields with omitempty stay zero, so that a recorded plan loads unchanged.
func defaultPlan() *plan.Plan {
	maker, _ := plan.Named("kill")
	base := maker.Make(1, 5)
	return &plan.Plan{
		Class: base.Class, Nodes: base.Nodes, Clients: base.Clients, Names: base.Names, TTLs: base.TTLs, Length: base.Length,
		Traffic: base.Traffic, Network: base.Network,
		Floors: history.Floors{Attempts: 30, Grants: 5, Contended: 10, EachFault: 1, Healed: 1},
	}
}

// complete normalizes fault names and sets the defaults that depend on other values.
func complete(f *strict.File, p *plan.Plan) {
	name := filepath.Base(f.Name)
	p.Name = cmp.Or(p.Name, strings.Trim(strings.TrimSuffix(name, filepath.Ext(name)), "."), "plan")
	if p.Breaks != "" && p.Class != history.OutOfModel {
		p.Class, p.ExpectSafe = history.OutOfModel, true
	}
	for i, step := range p.Steps {
		p.Steps[i].Fault = strings.ToLower(strings.TrimSpace(step.Fault))
		if !f.Has("length") {
			p.Length = max(p.Length, step.At+step.For+time.Second)
		}
	}
	for _, span := range spans(p) {
		if !f.Has(span.path + ".max") {
			span.Max = max(span.Min, span.Max)
		} else if !f.Has(span.path + ".min") {
			span.Min = min(span.Min, span.Max)
		}
	}
}
