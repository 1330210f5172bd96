package rules

import (
	_ "embed"
	"io"
	"slices"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

//go:embed page.html.tmpl
var pageTemplate string

// A Page is the report of the conformance scenarios. Each run has its own report, in a subfolder
// that is named after its scenario.
type Page struct {
	Lock   string
	Exit   int
	Reason string
	Rows   []Row
	Runs   []Link
}

// A Link describes a run on a [Page].
type Link struct {
	Scenario    string
	Description string
	report.Summary
}

// HasFailure reports whether a run failed. Exit does not show that after an interruption.
func (p *Page) HasFailure() bool {
	return slices.ContainsFunc(p.Runs, func(run Link) bool { return run.Exit == check.ExitFail })
}

// Summaries returns the summaries of the runs.
func (p *Page) Summaries() (all []*report.Summary) {
	for i := range p.Runs {
		all = append(all, &p.Runs[i].Summary)
	}
	return all
}

// Write writes the page and its summary to the folder, as [report.WritePage] does.
func (p *Page) Write(folder string) error {
	var parts []report.Part
	for i := range p.Runs {
		run := &p.Runs[i]
		parts = append(parts, report.Part{Title: run.Scenario, Folder: run.Scenario, Result: run.Result, Reason: run.Reason})
	}

	t := report.PageTemplate(pageTemplate, nil)
	return report.WritePage(folder, p.Exit, p.Reason, parts, func(w io.Writer) error { return t.Execute(w, p) })
}
