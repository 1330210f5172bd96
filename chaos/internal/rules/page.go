package rules

import (
	"bytes"
	_ "embed"
	"os"
	"path/filepath"

	"github.com/quorumlock/redlock/chaos/internal/page"
	"github.com/quorumlock/redlock/chaos/report"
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

// Write writes the page to the folder. Like [report.WriteIndex], it replaces only the page of a report.
func (p *Page) Write(folder string) error {
	var text bytes.Buffer
	if err := page.Template(pageTemplate, nil).Execute(&text, p); err != nil {
		return err
	}

	if err := report.WriteIndex(folder, p.Exit, p.Reason, nil); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, report.IndexFile), text.Bytes(), 0o666)
}
