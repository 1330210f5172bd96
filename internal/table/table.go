// Package table formats tables for a terminal and as Markdown, for the commands chaos and bench.
package table

import (
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// gap separates the columns in a terminal.
const gap = "  "

// A Table is a header and rows of text.
type Table struct {
	right []bool     // whether each column is right-aligned
	rows  [][]string // the header comes first
}

// New returns a table with the given column titles. A title that starts with ">" marks a numeric
// column, which is right-aligned. A newline in a title breaks the line in a terminal.
func New(columns ...string) *Table {
	t := &Table{rows: [][]string{nil}}
	for _, c := range columns {
		title, right := strings.CutPrefix(c, ">")
		t.rows[0] = append(t.rows[0], title)
		t.right = append(t.right, right)
	}
	return t
}

// Add appends a row. Missing cells are empty.
func (t *Table) Add(cells ...string) {
	row := make([]string, len(t.right))
	for i := range min(len(row), len(cells)) {
		row[i] = Clean(cells[i])
	}
	t.rows = append(t.rows, row)
}

// WriteText writes the table for a terminal. It wraps text columns to fit [Columns].
func (t *Table) WriteText(w io.Writer) error {
	var out strings.Builder
	widths := t.widths()
	for _, row := range t.rows {
		cells, height := make([][]string, len(row)), 0
		for i, cell := range row {
			cells[i] = Wrap(cell, widths[i])
			height = max(height, len(cells[i]))
		}
		for n := range height {
			parts := make([]string, len(cells))
			for i, lines := range cells {
				if n < len(lines) {
					parts[i] = lines[n]
				}
				parts[i] = padded(parts[i], widths[i], t.right[i])
			}
			out.WriteString(strings.TrimRight(strings.Join(parts, gap), " ") + "\n")
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// Width returns the width that the table needs in a terminal if no column is wrapped.
func (t *Table) Width() int {
	total := len(gap) * (len(t.right) - 1)
	for _, width := range t.longest(splitLines) {
		total += width
	}
	return total
}

// widths returns the column widths. While the table is too wide, it narrows the widest text
// column, but never below that column's longest word.
func (t *Table) widths() []int {
	widths, least := t.longest(splitLines), t.longest(strings.Fields)
	for range t.Width() - Columns {
		widest := -1
		for i, width := range widths {
			if !t.right[i] && width > least[i] && (widest < 0 || width > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
	return widths
}

// WriteMarkdown writes the table as Markdown.
func (t *Table) WriteMarkdown(w io.Writer) error {
	rule := make([]string, len(t.right))
	for i := range rule {
		rule[i] = "---"
		if t.right[i] {
			rule[i] = "---:"
		}
	}
	var out strings.Builder
	// "<=" cannot start an HTML tag, so it stays readable.
	escape := strings.NewReplacer("|", `\|`, "<=", "<=", "<", "&lt;", "\n", " ")
	for _, row := range slices.Concat(t.rows[:1], [][]string{rule}, t.rows[1:]) {
		for _, cell := range row {
			out.WriteString("| " + escape.Replace(cell) + " ")
		}
		out.WriteString("|\n")
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// longest splits every cell, and returns the length of the longest part in each column.
func (t *Table) longest(split func(string) []string) []int {
	widths := make([]int, len(t.right))
	for _, row := range t.rows {
		for i, cell := range row {
			for _, part := range split(cell) {
				widths[i] = max(widths[i], utf8.RuneCountInString(part))
			}
		}
	}
	return widths
}

func splitLines(text string) []string { return strings.Split(text, "\n") }

func padded(cell string, width int, right bool) string {
	space := strings.Repeat(" ", max(0, width-utf8.RuneCountInString(cell)))
	if right {
		return space + cell
	}
	return cell + space
}
