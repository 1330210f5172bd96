package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/quorumlock/redlock/bench/internal/terminal"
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
	"busy-job":             {"held for", "locks lost, total"},
	"overload":             {"pairs/s", "p50", "p99", "peak MiB", "failed, total"},
	"pause":                {"handshakes", "pairs", "failed", "last failure"},
	"faults":               {"p50", "p99"},
	"contention":           contentionColumns,
	"contention-processes": contentionColumns,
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
	_, err := fmt.Fprintf(terminal.Writer(w), "%s\n%s\n", head, short.table(false).text())
	return err
}

const gutter = "  " // before each column

// text formats the table. Columns that do not fit continue in another table below, which
// repeats the key columns.
func (t table) text() string {
	widths := t.widths()
	var parts []string
	for next := t.keys; next < len(t.head); {
		var columns []int
		used := 0
		add := func(i int) { columns, used = append(columns, i), used+len(gutter)+widths[i] }
		for i := range t.keys {
			add(i)
		}
		for ; next < len(t.head) && (len(columns) == t.keys || used+len(gutter)+widths[next] <= terminal.Width); next++ {
			add(next)
		}
		parts = append(parts, t.format(columns, widths))
	}
	return strings.Join(parts, "\n")
}

// widths returns for each column the least width that fits its cells and a two-line header.
func (t table) widths() []int {
	widths := make([]int, len(t.head))
	for i, head := range t.head {
		widths[i] = 1
		for _, word := range strings.Fields(head) {
			widths[i] = max(widths[i], utf8.RuneCountInString(word))
		}
		for _, row := range t.rows {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
		for len(terminal.Wrap(head, widths[i])) > 2 {
			widths[i]++
		}
	}
	return widths
}

// format writes the given columns, with keys aligned left and quantities aligned right.
func (t table) format(columns, widths []int) string {
	above, head := make([]string, len(t.head)), make([]string, len(t.head))
	for _, i := range columns {
		for _, line := range terminal.Wrap(t.head[i], widths[i]) {
			above[i], head[i] = head[i], line
		}
	}
	var b strings.Builder
	for _, row := range append([][]string{above, head}, t.rows...) {
		line := ""
		for _, i := range columns {
			width := widths[i]
			if i < t.keys {
				width = -width
			}
			line += fmt.Sprintf("%s%*s", gutter, width, row[i])
		}
		if line = strings.TrimRight(line, " "); line != "" {
			b.WriteString(line + "\n")
		}
	}
	return b.String()
}
