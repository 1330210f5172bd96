package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/quorumlock/redlock/bench/internal/terminal"
	"github.com/quorumlock/redlock/internal/table"
)

var contentionColumns = []string{"locks/s", "commands a lock and node", "longest wait"}

// terminalColumns lists the quantities that the terminal shows for sections with large
// tables. An empty list omits the section. The report always has every quantity.
var terminalColumns = map[string][]string{
	"commands":             {"acquire", "extend", "release, undo", "total", "one node", "executed"},
	"throughput":           {"pairs/s", "p50", "p99", "processor a pair", "failed"},
	"ratios":               {},
	"rtt":                  {"pairs/s", "p50", "p99", "failed, total"},
	"rtt-ratios":           {},
	"busy":                 {"pairs/s", "p50", "p99", "failed, total"},
	"busy-rtt":             {"pairs/s", "p50", "p99", "failed, total"},
	"busy-job":             {"held for", "locks lost, total"},
	"overload":             {"pairs/s", "p50", "p99", "peak MiB", "failed, total"},
	"pause":                {"handshakes", "pairs", "failed", "last failure"},
	"faults":               {"p50", "p99"},
	"contention":           contentionColumns,
	"contention-processes": contentionColumns,
	"contention-zones":     contentionColumns,
	"contention-far":       contentionColumns,
	"hygiene":              {"locks", "orphans", "orphans for 100 locks"},
	"availability":         {"failures survived", "closed form", "without, a year", "every set down", "wrong"},
}

// Text writes the section's main quantities as a table that fits the terminal.
func (s *Section) Text(w io.Writer) error {
	short := *s
	if columns, ok := terminalColumns[s.Name]; ok {
		short.Samples = slices.DeleteFunc(slices.Clone(s.Samples), func(m Sample) bool {
			step := m.Param("step")
			return !slices.Contains(columns, m.Quantity) || step != "" && step != "acquire"
		})
	}
	if len(short.Samples) == 0 {
		return nil
	}
	head := strings.Join(append([]string{s.Title}, s.Notes...), "\n")
	_, err := fmt.Fprintf(terminal.Writer(w), "%s\n%s\n", head, short.sheet(false).text())
	return err
}

// text formats the sheet. Columns that do not fit continue in another table below, which
// repeats the key columns.
func (t sheet) text() string {
	var parts []string
	for from, to := t.keys, t.keys; from < len(t.head); from = to {
		to++
		for to < len(t.head) && t.part(from, to+1).Width() <= terminal.Width {
			to++
		}
		var b strings.Builder
		_ = t.part(from, to).WriteText(&b)                          // a Builder does not fail
		parts = append(parts, strings.TrimPrefix(b.String(), "\n")) // drop an empty header line
	}
	return strings.Join(parts, "\n")
}

// part returns a table of the key columns and the columns in [from, to). An empty first column
// indents the table.
func (t sheet) part(from, to int) *table.Table {
	pick := func(row []string) []string { return slices.Concat([]string{""}, row[:t.keys], row[from:to]) }
	part := table.New(pick(t.titles())...)
	for _, row := range t.rows {
		part.Add(pick(row)...)
	}
	return part
}

// titles returns the column titles for [table.New]. Each title is wrapped to two lines, so that it
// widens its column as little as possible.
func (t sheet) titles() []string {
	titles := make([]string, len(t.head))
	for i, head := range t.head {
		width := 0
		for _, row := range t.rows {
			width = max(width, utf8.RuneCountInString(row[i]))
		}
		for len(table.Wrap(head, width)) > 2 {
			width++
		}
		lines := append([]string{""}, table.Wrap(head, width)...)
		titles[i] = strings.Join(lines[len(lines)-2:], "\n")
		if i >= t.keys {
			titles[i] = ">" + titles[i]
		}
	}
	return titles
}
