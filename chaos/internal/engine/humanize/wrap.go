package humanize

import (
	"strings"

	"github.com/quorumlock/redlock/internal/table"
)

// Columns is the terminal width that output is wrapped to.
const Columns = table.Columns

// Wrap splits text into lines of at most width characters, at spaces and newlines. A longer word
// gets a line of its own.
func Wrap(text string, width int) []string { return table.Wrap(text, width) }

// Paragraph returns text after indent, wrapped to [Columns]. Continuation lines are indented by two
// more spaces.
func Paragraph(indent, text string) string {
	hanging := indent + "  "
	return indent + strings.Join(Wrap(text, Columns-len(hanging)), "\n"+hanging)
}
