package report

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A Part is one of the reports of a run that has several phases or scenarios.
type Part struct {
	Title  string `json:"title"`
	Folder string `json:"folder"` // relative to the folder of the whole run
	Result string `json:"result"`
	Reason string `json:"reason,omitempty"`
}

// An overview is the summary.json of a run that has several reports. Its other fields are those of a
// [Summary].
type overview struct {
	MadeBy  string `json:"made_by"`
	Format  int    `json:"format"`
	Result  string `json:"result"`
	Exit    int    `json:"exit"`
	Reason  string `json:"reason,omitempty"`
	Reports []Part `json:"reports"` // never null, because it distinguishes an overview from a Summary
}

// WritePage writes the page and the summary of a run that has several reports to the folder path, which it
// creates if necessary. It returns ErrNotOurs if a file with either name is not from a report.
//
// render supplies the HTML, and must use a [PageTemplate]. If render fails, the earlier page remains.
func WritePage(path string, exit int, reason string, parts []Part, render func(io.Writer) error) error {
	summary := overview{
		MadeBy: Maker, Format: SummaryFormat, Result: check.ExitWord(exit), Exit: exit, Reason: reason,
		Reports: append([]Part{}, parts...),
	}
	if err := (&Folder{path}).writeOverview(&summary, render); err != nil {
		return fmt.Errorf("report: %s: %w", path, err)
	}
	return nil
}

func (f *Folder) writeOverview(summary *overview, render func(io.Writer) error) error {
	if err := cmp.Or(os.MkdirAll(f.path, 0o777), checkIndex(f.path)); err != nil {
		return err
	}
	if _, err := checkSummary(filepath.Join(f.path, SummaryFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	// An earlier run's summary must not seem to describe the new page.
	if err := f.remove(SummaryFile); err != nil {
		return err
	}
	if err := f.file(IndexFile, render); err != nil {
		return err
	}
	return f.writeSummary(summary)
}
