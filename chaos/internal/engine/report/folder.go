package report

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
)

// The files of a report. SummaryFile is missing if the run was interrupted while it wrote the
// report.
const (
	IndexFile    = "index.html"
	SummaryFile  = "summary.json"
	HistoryFile  = "history.jsonl"
	TimelineFile = "timeline.svg"
	RoundsFile   = "rounds.jsonl" // written only by a soak
	StderrFile   = "stderr.txt"   // stderr of the command under test
)

// obsoleteFile is in the reports of af76f842, which a new report replaces.
const obsoleteFile = "porcupine.html"

// partSuffix is the suffix of a file that is being written.
const partSuffix = ".part"

// ErrNotOurs means that a folder has files that are not from a report.
var ErrNotOurs = errors.New("it contains files that are not part of a chaos report; empty it or choose another folder")

// A listError is an [ErrNotOurs] for a folder whose subfolders are reports.
type listError struct{}

func (listError) Unwrap() error { return ErrNotOurs }

func (listError) Error() string {
	return "it has the reports of several runs; choose one of its subfolders, or another folder"
}

// A Folder is the output directory of a report.
type Folder struct{ path string }

// OpenFolder checks, before a run, that a report can be written to path, and creates the folder if
// necessary. It returns ErrNotOurs if the folder contains anything other than an earlier report,
// which Write will replace.
func OpenFolder(path string) (*Folder, error) {
	if err := os.MkdirAll(path, 0o777); err != nil {
		return nil, fmt.Errorf("report: %w", err)
	}
	if err := checkFolder(path); err != nil {
		return nil, fmt.Errorf("report: %s: %w", path, err)
	}
	return &Folder{path}, nil
}

// Path returns the folder's path.
func (f *Folder) Path() string { return f.path }

// A Painter draws the timeline of a run.
type Painter func(io.Writer, Run) error

// A storedSummary is the content of summary.json.
type storedSummary struct {
	*Summary
	Description string `json:"description,omitempty"` // of the scenario
}

// Write writes the run's history, timeline, summary and index page, and returns the summary. Each
// file is written atomically.
func (f *Folder) Write(run Run, timeline Painter) (Summary, error) {
	summary := Summarize(run)
	summary.History = run.History.Hash()
	if err := f.write(run, timeline, &summary); err != nil {
		return summary, fmt.Errorf("report: %w", err)
	}
	return summary, nil
}

func (f *Folder) write(run Run, timeline Painter, summary *Summary) error {
	if err := checkFolder(f.path); err != nil {
		return fmt.Errorf("%s: %w", f.path, err)
	}
	// The earlier page and summary must not seem to describe the new files.
	if err := errors.Join(f.remove(IndexFile), f.remove(SummaryFile), f.remove(StderrFile), f.remove(obsoleteFile)); err != nil {
		return err
	}
	if err := f.file(HistoryFile, run.History.Encode); err != nil {
		return err
	}
	if err := f.file(TimelineFile, func(w io.Writer) error { return timeline(w, run) }); err != nil {
		return err
	}
	if len(run.Stderr) > 0 {
		if err := f.file(StderrFile, func(w io.Writer) error { _, err := w.Write(run.Stderr); return err }); err != nil {
			return err
		}
	}
	if err := f.writeSummary(storedSummary{summary, run.Description}); err != nil {
		return err
	}

	page, err := loadIndex(f.path, run.Exit, run.Reason, []Section{{Folder: "."}})
	if err != nil {
		return err
	}
	return f.file(IndexFile, page.render)
}

func (f *Folder) writeSummary(summary any) error {
	return f.file(SummaryFile, func(w io.Writer) error {
		lines := json.NewEncoder(w)
		lines.SetIndent("", "  ")
		lines.SetEscapeHTML(false)
		return lines.Encode(summary)
	})
}

func (f *Folder) remove(name string) error {
	if err := os.Remove(filepath.Join(f.path, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// file writes a file atomically, by writing a temporary file and renaming it.
func (f *Folder) file(name string, write func(io.Writer) error) (err error) {
	path := filepath.Join(f.path, name)
	file, err := os.Create(path + partSuffix)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(path + partSuffix) // best effort; the original error is returned
		}
	}()
	out := bufio.NewWriter(file)
	err = errors.Join(write(out), out.Flush(), file.Close())
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.Rename(path+partSuffix, path)
}

// checkFolder returns nil if the folder is empty or contains only a report, complete or not.
func checkFolder(path string) error {
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	whole := map[string]bool{}
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".xml" { // such as the file of -junit; no report replaces it
			continue
		}
		if _, err := checkSummary(filepath.Join(path, e.Name(), SummaryFile)); e.IsDir() && err == nil {
			return listError{}
		}
		name := strings.TrimSuffix(e.Name(), partSuffix)
		switch name {
		case SummaryFile, HistoryFile, TimelineFile, RoundsFile, StderrFile, IndexFile, obsoleteFile:
		default:
			return fmt.Errorf("%q: %w", e.Name(), ErrNotOurs)
		}
		if !e.Type().IsRegular() {
			return fmt.Errorf("%q is not a file: %w", e.Name(), ErrNotOurs)
		}
		if name == e.Name() && name != IndexFile {
			whole[name] = true
		}
	}
	// Other programs may use the same file names, so check the contents too.
	if err := checkIndex(path); err != nil {
		return err
	}
	if whole[SummaryFile] {
		isOverview, err := checkSummary(filepath.Join(path, SummaryFile))
		if err != nil || !isOverview {
			return err
		}
		delete(whole, SummaryFile) // an overview says nothing about the other files of its folder
	}
	switch {
	case whole[HistoryFile]:
		return checkHistory(filepath.Join(path, HistoryFile))
	case len(whole) > 0: // a report writes history.jsonl first, so these files are not from a report
		return ErrNotOurs
	}
	return nil
}

// checkSummary returns an error unless the file is the summary of a report, or an [overview].
func checkSummary(path string) (isOverview bool, err error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	var s overview
	if json.Unmarshal(content, &s) != nil || s.MadeBy != Maker {
		return false, fmt.Errorf("%q: %w", SummaryFile, ErrNotOurs)
	}
	return s.Reports != nil, nil
}

func checkHistory(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	var header history.Header
	if json.NewDecoder(file).Decode(&header) != nil || header.Format < 1 {
		return fmt.Errorf("%q: %w", HistoryFile, ErrNotOurs)
	}
	return nil
}
