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
	Exit        int
	Reason      string
	Explanation string // of the first violation, if any
}

// HasFailure reports whether a run failed. Exit does not show that after an interruption.
func (p *Page) HasFailure() bool {
	return slices.ContainsFunc(p.Runs, func(run Link) bool { return run.Exit == check.ExitFail })
}

// Write writes the page to the folder. Like [report.WriteIndex], it replaces only the page of a report.
func (p *Page) Write(folder string) error {
	t := report.PageTemplate(pageTemplate, nil)
	return report.WritePage(folder, func(w io.Writer) error { return t.Execute(w, p) })
}
