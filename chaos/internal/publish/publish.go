// Package publish writes the report of a run. It connects packages check, report and timeline for
// the chaos command and package harness.
package publish

import (
	"io"
	"runtime/debug"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/timeline"
)

// Write writes the run's report, with all pictures, and returns its summary.
func Write(folder *report.Folder, run report.Run) (report.Summary, error) {
	return folder.Write(run, report.Pictures{
		Timeline:  func(w io.Writer) error { return timeline.Write(w, run) },
		Porcupine: func(w io.Writer) error { return check.Draw(run.History, w) },
	})
}

// Marks converts findings to marks for the report. The report derives further marks for stale
// writes and lost updates from the history.
func Marks(findings []check.Finding) (marks []report.Mark) {
	for _, f := range findings {
		kind := report.Note
		switch f.Check {
		case check.CheckOverlap:
			kind = report.Overlap
		case check.CheckStore:
			kind = report.LostUpdate
		}
		marks = append(marks, report.Mark{Kind: kind, Name: f.Name, From: f.From, To: f.To, Clients: f.Clients, Text: f.Text})
	}
	return marks
}

// Commit returns the VCS revision of the binary, or "" if the build did not record it.
func Commit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, setting := range info.Settings {
		if setting.Key == "vcs.revision" {
			return setting.Value
		}
	}
	return ""
}
