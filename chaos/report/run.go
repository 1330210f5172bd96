// Package report shows what a run was and what was found in it: tables for people, a
// folder of files, and progress while it lasts. It judges nothing: package check says
// what is a violation.
package report

import (
	"time"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
)

// A Run is a finished run with what was found in it.
type Run struct {
	History *history.History

	// Marks are findings, in any order. Stale writes and lost updates need not be
	// among them: the history itself says what they are.
	Marks []Mark
	// Found says how many findings of a kind there were, if Marks has only some.
	Found map[MarkKind]int

	Verdict string // a few words: "safe", "unsafe by design, detected", ...
	Exit    int    // the exit status that goes with it
	Commit  string // of the code that ran; "": unknown
	Replay  string // the command that runs it again

	Reason string          // explains the verdict in one sentence; may be empty
	Checks []check.Outcome // the result of every check
	Stderr []byte          // of the command under test, if any

	Explanation *Explanation // of the first violation; may be nil

	// Contended is how many acquisitions were contended.
	Contended int

	// Pace says how many grants faults of a minority cost. "": unknown.
	Pace string
}

// An Explanation shows what led to a violation.
type Explanation struct {
	Text    string            `json:"text"`              // what the history shows
	Steps   []Step            `json:"steps"`             // in time order
	Scripts map[string]string `json:"scripts,omitempty"` // the Lua source of the scripts that Steps name
}

// A Step is one row of an [Explanation].
type Step struct {
	AtMS    float64  `json:"at_ms"`
	Kind    string   `json:"kind"`             // "call", "command", "fault" or "violation"
	Client  int      `json:"client,omitempty"` // of a call or command
	Text    string   `json:"text"`
	Replies []string `json:"replies,omitempty"` // to a command, by node; "" if this step did not involve the node
	Cited   bool     `json:"cited,omitempty"`   // it is part of the call that the explanation's text describes
}

// A MarkKind says what sort of finding a Mark is.
type MarkKind string

const (
	// Overlap means: Clients believed from From to To that each of them held Name.
	Overlap MarkKind = "overlap"
	// StaleWrite means: the first of Clients wrote at From, past its lock's end.
	StaleWrite MarkKind = "stale write"
	// LostUpdate means: the first of Clients wrote at From over an update of Name
	// that it had not read.
	LostUpdate MarkKind = "lost update"
	// Note is anything else, as Text says.
	Note MarkKind = "note"
)

// A Mark is one finding, to be shown where it happened.
type Mark struct {
	Kind    MarkKind
	Name    string // of the lock; "": of all
	From    time.Duration
	To      time.Duration // From, or later
	Clients []int         // from 1; both owners of an overlap
	Text    string        // for people
}

// Span returns when the finding was.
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

// First returns the earliest mark of kind about name, or nil; "" stands for any kind,
// and for any name.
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
