package report

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

//go:embed index.html.tmpl
var indexTemplate string

// generator marks the pages that this package may replace.
const generator = `<meta name="generator" content="` + Generator + `">`

// Limits on the findings and the stderr output that a page shows.
const (
	pageFindings  = 10
	tailLines     = 40
	tailLineWidth = 500
)

// A Section is one phase or scenario of a run that writes several reports.
type Section struct {
	Title  string
	Folder string // the phase's report, relative to the page; empty if the phase did not run
}

// WriteIndex writes a page to the folder path, which it creates if necessary. The page gives the
// verdict for the exit status, and shows the sections. An index.html that is not from a report is
// refused with ErrNotOurs.
func WriteIndex(path string, exit int, reason string, sections []Section) error {
	return WritePage(path, func(w io.Writer) error { return renderIndex(w, path, exit, reason, sections) })
}

// WritePage is like [WriteIndex], but render supplies the HTML. If render fails, the earlier page
// remains. A later report replaces the page only if it contains the tag
//
//	<meta name="generator" content="github.com/quorumlock/redlock/chaos">
func WritePage(path string, render func(io.Writer) error) error {
	err := cmp.Or(os.MkdirAll(path, 0o777), checkIndex(path))
	if summary := filepath.Join(path, SummaryFile); err == nil && checkSummary(summary) == nil {
		err = os.Remove(summary) // an earlier run's summary would seem to describe this run
	}
	if err == nil {
		err = (&Folder{path}).file(IndexFile, render)
	}
	if err != nil {
		return fmt.Errorf("report: %s: %w", path, err)
	}
	return nil
}

// checkIndex returns nil if the folder has no index.html, or has one that this package wrote.
func checkIndex(path string) error {
	content, err := os.ReadFile(filepath.Join(path, IndexFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && !bytes.Contains(content, []byte(generator)):
		return fmt.Errorf("%q: %w", IndexFile, ErrNotOurs)
	}
	return err
}

// An indexPage is the input of the template.
type indexPage struct {
	Exit     int
	Reason   string
	Sections []pageSection
}

type pageSection struct {
	Section
	storedSummary // Summary is nil if the phase did not run
	Timeline      template.HTML
	Stderr        []string // the last lines
	Files         []string
}

// renderIndex writes the page of the folder path to w, from the files of the sections.
func renderIndex(w io.Writer, path string, exit int, reason string, sections []Section) error {
	p := indexPage{exit, reason, make([]pageSection, len(sections))}
	for i, s := range sections {
		if p.Sections[i].Section = s; s.Folder == "" {
			continue
		}
		if err := p.Sections[i].load(filepath.Join(path, s.Folder)); err != nil {
			return err
		}
	}
	t := PageTemplate(indexTemplate, template.FuncMap{
		"counts": (*Summary).found, "checkCounts": (*Summary).checkCounts, "grouped": grouped,
		"verified": (*Attack).verified, "duration": (*Attack).duration, "recovery": (*Attack).slowestRecovery,
		"finding": (*Finding).line, "first": func(all []Finding) []Finding { return all[:min(len(all), pageFindings)] },
		"owner":   history.Owner,
		"seconds": func(ms float64) float64 { return ms / 1000 }, "next": func(i int) int { return i + 1 },
	})
	return t.Execute(w, p)
}

// load reads the report in the folder path. The timeline and stderr are optional.
func (s *pageSection) load(path string) error {
	for _, name := range []string{SummaryFile, HistoryFile, TimelineFile, RoundsFile, StderrFile} {
		if _, err := os.Stat(filepath.Join(path, name)); err == nil {
			s.Files = append(s.Files, name)
		}
	}
	timeline, _ := os.ReadFile(filepath.Join(path, TimelineFile))
	if start := bytes.Index(timeline, []byte("<svg")); start >= 0 {
		s.Timeline = template.HTML(timeline[start:]) // package timeline escapes all text
	}
	stderr, _ := os.ReadFile(filepath.Join(path, StderrFile))
	lines := slices.Collect(strings.Lines(string(stderr)))
	for _, line := range lines[max(0, len(lines)-tailLines):] {
		s.Stderr = append(s.Stderr, humanize.Shortened(humanize.Clean(strings.TrimRight(line, "\r\n")), tailLineWidth))
	}
	summary, err := os.ReadFile(filepath.Join(path, SummaryFile))
	if err != nil {
		return err
	}
	return json.Unmarshal(summary, &s.storedSummary)
}
