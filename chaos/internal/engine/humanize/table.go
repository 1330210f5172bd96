package humanize

import (
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// gap separates the columns in a terminal.
const gap = "  "

// A Table is a header and rows of text.
type Table struct {
	aligns []text.Align // by column
	rows   [][]string   // the header comes first
}

// NewTable returns a table with the given column titles. A title that starts with ">" marks a
// numeric column, which is right-aligned. A newline in a title breaks the line in a terminal.
func NewTable(columns ...string) *Table {
	t := &Table{aligns: make([]text.Align, len(columns))}
	header := make([]string, len(columns))
	for i, column := range columns {
		title, isNumeric := strings.CutPrefix(column, ">")
		header[i] = title
		if isNumeric {
			t.aligns[i] = text.AlignRight
		}
	}

	t.rows = append(t.rows, header)
	return t
}

// Add appends a row. Missing cells are empty.
func (t *Table) Add(cells ...string) {
	row := make([]string, len(t.aligns))
	for i := range min(len(row), len(cells)) {
		row[i] = Clean(cells[i])
	}
	t.rows = append(t.rows, row)
}

// WriteText writes the table for a terminal. It wraps text columns to fit [Columns].
func (t *Table) WriteText(w io.Writer) error {
	widths := t.widths()
	out := t.writer(widths, func(column int, cell string) string {
		return strings.Join(Wrap(cell, widths[column]), "\n")
	})
	out.SetStyle(table.Style{Box: table.BoxStyle{PaddingRight: gap}})
	out.SuppressTrailingSpaces()

	_, err := fmt.Fprintln(w, out.Render())
	return err
}

// WriteMarkdown writes the table as Markdown.
func (t *Table) WriteMarkdown(w io.Writer) error {
	escape := strings.NewReplacer("<", "&lt;", "\n", " ")
	out := t.writer(t.widths(), func(_ int, cell string) string { return escape.Replace(cell) })

	_, err := fmt.Fprintln(w, out.RenderMarkdown())
	return err
}

// writer passes each cell through format, and returns a renderer for the result.
func (t *Table) writer(widths []int, format func(column int, cell string) string) table.Writer {
	out := table.NewWriter()
	for n, cells := range t.rows {
		row := make(table.Row, len(cells))
		for i, cell := range cells {
			row[i] = format(i, cell)
		}
		if n == 0 {
			out.AppendHeader(row)
		} else {
			out.AppendRow(row)
		}
	}

	columns := make([]table.ColumnConfig, len(widths))
	for i, align := range t.aligns {
		columns[i] = table.ColumnConfig{Number: i + 1, Align: align, AlignHeader: align, WidthMin: widths[i]}
	}
	out.SetColumnConfigs(columns)
	return out
}

// widths returns the column widths. While the table is too wide, it narrows the widest text
// column, but never below that column's longest word.
func (t *Table) widths() []int {
	widths, least := t.longest(splitLines), t.longest(strings.Fields)
	total := len(gap) * (len(widths) - 1)
	for _, width := range widths {
		total += width
	}

	for range total - Columns {
		widest := -1
		for i, width := range widths {
			canShrink := t.aligns[i] != text.AlignRight && width > least[i]
			if canShrink && (widest < 0 || width > widths[widest]) {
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

// longest splits every cell, and returns the width of the longest part in each column.
func (t *Table) longest(split func(string) []string) []int {
	widths := make([]int, len(t.aligns))
	for _, row := range t.rows {
		for i, cell := range row {
			for _, part := range split(cell) {
				widths[i] = max(widths[i], text.StringWidth(part))
			}
		}
	}
	return widths
}

func splitLines(s string) []string { return strings.Split(s, "\n") }
