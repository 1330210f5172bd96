// Package planfile reads the files of the chaos command's -replay flag: histories, minimized plans
// and hand-written plans.
package planfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

// Read reads a plan and its seed from a file that starts with a header, as histories and minimized
// plans do. Any other file is read as a bare plan, and gets the default seed.
func Read(path string) (*plan.Plan, uint64, error) {
	in, err := os.Open(path)
	if err != nil {
		return nil, 0, strictyaml.Errorf("%w", err)
	}
	defer in.Close()
	data, err := io.ReadAll(io.LimitReader(in, 2*strictyaml.MaxSize)) // fits a header with the largest plan
	if err != nil {
		return nil, 0, strictyaml.Errorf("%w", err)
	}
	header, p := history.Header{Seed: 1}, defaultPlan()
	// Ignore the error, because a file without a valid header is decoded as a plan below.
	_ = json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(data, []byte("\ufeff")))).Decode(&header)
	switch {
	case header.Lock != "":
		return nil, 0, strictyaml.Errorf("%s: the history of a scenario contains no plan; rerun with the same -scenario and -seed %d", path, header.Seed)
	case header.PlanData != nil:
		before, _, _ := bytes.Cut(data, header.PlanData)
		// Pad the plan with newlines, so that errors have the line numbers of the file.
		data = append(bytes.Repeat([]byte("\n"), bytes.Count(before, []byte("\n"))), header.PlanData...)
		p.Floors.EachFault, p.Floors.MeetsHolds = 0, false // a recorded plan omits these fields if they are zero
	case header.Format != 0:
		return nil, 0, strictyaml.Errorf("%s: the file contains no plan; want a history.jsonl with plan_data, or a plan", path)
	}
	f := &strictyaml.File{Name: path, Nanoseconds: true}
	f.Validate = func() error {
		complete(f, p)
		err := matches("name", p.Name, `^[^./\\\p{Cc}][^/\\\p{Cc}]*$`, "a folder name without slashes, control characters or a leading dot")
		if header.PlanData == nil { // recorded plans are exempt, as they may predate the limits
			err = errors.Join(err, checkLimits(p))
		}
		return errors.Join(err, validate(*p))
	}
	if err := strictyaml.Decode(f, bytes.NewReader(data), p); err != nil {
		return nil, 0, err
	}
	return p, header.Seed, nil
}

// validate calls [plan.Plan.Validate] separately for each step, because Validate reports only the
// first mistake.
func validate(p plan.Plan) error {
	steps := p.Steps
	p.Steps = nil
	planErr := p.Validate()
	var errs []error
	for i, step := range steps {
		path := fmt.Sprintf("steps[%d]", i)
		errs = append(errs, strictyaml.OneOf(path+".fault", step.Fault, faultNames()))
		p.Steps = []plan.Step{step}
		if err := p.Validate(); err != nil && planErr == nil {
			errs = append(errs, strictyaml.DependsOn(strictyaml.At(path, cause(err)), "nodes", "clients", "length"))
		}
	}
	return errors.Join(append(errs, planErr)...)
}

// cause returns the innermost error that err wraps.
func cause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

func faultNames() (names []string) {
	for _, known := range plan.Faults {
		names = append(names, known.Name)
	}
	return names
}

// defaultPlan returns the values of the fields that a file omits, taken from the named plans.
// Fields with omitempty stay zero, so that a recorded plan loads unchanged.
func defaultPlan() *plan.Plan {
	maker, _ := catalog.Named("kill")
	base := maker.Make(1, 5)
	return &plan.Plan{
		Class: base.Class, Nodes: base.Nodes, Clients: base.Clients, Names: base.Names, TTLs: base.TTLs, Length: base.Length,
		Traffic: base.Traffic, Network: base.Network,
		Floors: history.Floors{Attempts: 30, Grants: 5, Contended: 10, EachFault: 1, Healed: 1, MeetsHolds: true},
	}
}

// complete normalizes the class and the fault names, and sets the defaults that depend on other
// values.
func complete(f *strictyaml.File, p *plan.Plan) {
	name := filepath.Base(f.Name)
	p.Name = cmp.Or(p.Name, strings.Trim(strings.TrimSuffix(name, filepath.Ext(name)), "."), "plan")
	p.Class = history.Class(strictyaml.Canonical(string(p.Class), classes))
	if p.Breaks != "" && p.Class != history.OutOfModel {
		p.Class, p.ExpectSafe = history.OutOfModel, true
	}
	for i, step := range p.Steps {
		p.Steps[i].Fault = strictyaml.Canonical(step.Fault, faultNames())
		if !f.Has("length") {
			p.Length = max(p.Length, min(step.At+step.For+time.Second, maxDuration))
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
