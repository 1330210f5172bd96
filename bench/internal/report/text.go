package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/quorumlock/redlock/bench/internal/terminal"
	"github.com/quorumlock/redlock/internal/quote"
)

var contentionColumns = []string{"locks/s", "commands a lock and node", "longest wait"}

// terminalColumns lists the quantities that the terminal shows for sections with large
// tables. An empty list omits the section. The report always has every quantity.
var terminalColumns = map[string][]string{
	"commands":             {"acquire", "extend", "release, undo", "total", "watch", "with watch", "one node", "executed"},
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
		for to < len(t.head) && text.LongestLineLen(t.part(from, to+1)) <= terminal.Width {
			to++
		}
		parts = append(parts, t.part(from, to))
	}
	return strings.Join(parts, "\n")
}

// part formats the key columns and the columns in [from, to) as an indented table.
func (t sheet) part(from, to int) string {
	var titles table.Row
	var columns []table.ColumnConfig
	for i := range t.head {
		column := table.ColumnConfig{Number: i + 1, VAlignHeader: text.VAlignBottom}
		if i >= t.keys {
			column.Align = text.AlignRight
			column.AlignHeader = text.AlignRight
			column.Hidden = i < from || i >= to
		}
		columns = append(columns, column)
		titles = append(titles, t.title(i))
	}

	out := t.body(quote.Clean)
	out.AppendHeader(titles)
	out.SetColumnConfigs(columns)
	out.SetStyle(table.Style{Box: table.BoxStyle{PaddingLeft: "  "}})
	out.SuppressTrailingSpaces()
	return out.Render() + "\n"
}

// title wraps a column's title to two lines, so that it widens the column as little as possible.
func (t sheet) title(column int) string {
	title := t.head[column]
	width := text.LongestLineLen(strings.ReplaceAll(title, " ", "\n")) // the longest word
	for _, row := range t.rows {
		width = max(width, text.StringWidth(row[column]))
	}
	for strings.Count(text.WrapSoft(title, width), "\n") > 1 {
		width++
	}

	first, second, _ := strings.Cut(text.WrapSoft(title, width), "\n")
	return strings.TrimSpace(strings.TrimSpace(first) + "\n" + second) // WrapSoft pads its lines
}
