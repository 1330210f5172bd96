// Package report presents the results of a run as terminal tables, a folder of files and live
// progress output. It does not decide what is a violation; the checks do.
package report

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A Run is a finished run and its findings.
type Run struct {
	History *history.History

	// Marks are the findings, in any order. Stale writes and lost updates may be omitted, because
	// [Run.Complete] derives them from the history.
	Marks []Mark
	// Found is the total number of findings of each kind, if Marks lists only some of them.
	Found map[MarkKind]int

	Verdict string // a few words: "safe", "unsafe by design, detected", ...
	Exit    int    // the exit status for the verdict
	Commit  string // commit of the tested code; "" if unknown
	Replay  string // the command that runs it again

	Reason string          // explains the verdict in one sentence; may be empty
	Checks []check.Outcome // the result of every check
	Stderr []byte          // stderr of the command under test, if any

	Explanation *Explanation // explains the first violation; may be nil

	// Contended is how many acquisitions were contended.
	Contended int

	// Pace describes how much faults of a minority reduced the grant rate. It is "" if unknown.
	Pace string

	// Description is the description of the scenario, for the page and summary.json. It may be empty.
	Description string
}

// An Explanation shows what led to a violation.
type Explanation struct {
	Text    string            `json:"text"`              // summary of the cause, derived from the history
	Steps   []Step            `json:"steps"`             // in time order
	Scripts map[string]string `json:"scripts,omitempty"` // the Lua source of the scripts that Steps name
}

// A Step is one row of an [Explanation].
type Step struct {
	AtMS    float64  `json:"at_ms"`
	Kind    string   `json:"kind"`             // "call", "command", "fault" or "violation"
	Client  int      `json:"client,omitempty"` // the client that made the call or sent the command
	Text    string   `json:"text"`
	Replies []string `json:"replies,omitempty"` // each node's reply to a command; "" if the node was not involved
	Cited   bool     `json:"cited,omitempty"`   // the step is part of the call that the explanation's text describes
}

// A MarkKind says what sort of finding a Mark is.
type MarkKind string

const (
	// Overlap means that all of Clients held the lock Name between From and To.
	Overlap MarkKind = "overlap"
	// StaleWrite means that Clients[0] wrote at the time From, after its lock had ended.
	StaleWrite MarkKind = "stale write"
	// LostUpdate means that, at the time From, Clients[0] overwrote an update of Name that it had
	// not read.
	LostUpdate MarkKind = "lost update"
	// Note is any other finding. The mark's Text describes it.
	Note MarkKind = "note"
)

// A Mark is one finding, with the time, lock and clients that it concerns.
type Mark struct {
	Kind    MarkKind
	Name    string // name of the lock; "" for all locks
	From    time.Duration
	To      time.Duration // not before From
	Clients []int         // client numbers, from 1; for an overlap, both holders
	Text    string        // human-readable description
}

// Span returns the time span of the finding.
func (m *Mark) Span() history.Span { return history.Span{From: m.From, To: max(m.From, m.To)} }

// Count returns how many findings are of kind.
func (run *Run) Count(kind MarkKind) int {
	n := 0
	for i := range run.Marks {
		if run.Marks[i].Kind == kind {
			n++
		}
	}
	return max(n, run.Found[kind])
}

// First returns the earliest mark with the given kind and lock name, or nil. An empty kind or name
// matches every mark.
func (run *Run) First(kind MarkKind, name string) *Mark {
	var found *Mark
	for i := range run.Marks {
		m := &run.Marks[i]
		if kind != "" && m.Kind != kind || name != "" && m.Name != name {
			continue
		}
		if found == nil || m.From < found.From {
			found = m
		}
	}
	return found
}
