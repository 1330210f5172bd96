package report

import (
	"io"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A Line is one plan of the assumption matrix: an assumption that is kept or broken, and the
// result.
type Line struct {
	Assumption  string // "A1 kept", "A1 broken: a node's clock is set", ...
	Plan        string
	Grants      int
	Overlaps    int
	LostUpdates int
	FencedLost  int    // updates lost in a store that checks fencing tokens
	Verdict     string // a check.Verdict, shown by its label, or any other text
}

// A Matrix shows what happens if each assumption is kept, and if it is broken.
type Matrix []Line

// WriteText writes the matrix for a terminal.
func (m Matrix) WriteText(w io.Writer) error { return m.table().WriteText(w) }

// WriteMarkdown writes the matrix as Markdown.
func (m Matrix) WriteMarkdown(w io.Writer) error { return m.table().WriteMarkdown(w) }

func (m Matrix) table() *humanize.Table {
	t := humanize.NewTable("assumption", "plan", ">grants", ">overlaps", ">lost\nupdates", ">lost if\nfenced", "result")
	for i := range m {
		l := &m[i]
		t.Add(l.Assumption, l.Plan, humanize.Thousands(l.Grants), humanize.Thousands(l.Overlaps), humanize.Thousands(l.LostUpdates), humanize.Thousands(l.FencedLost), check.Verdict(l.Verdict).Label())
	}
	return t
}
