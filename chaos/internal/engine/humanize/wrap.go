package humanize

import (
	"strings"
	"unicode/utf8"
)

// Columns is the terminal width that output is wrapped to.
const Columns = 100

// Wrap splits text into lines of at most width characters, at spaces and newlines. A longer word
// gets a line of its own.
func Wrap(text string, width int) (lines []string) {
	for paragraph := range strings.SplitSeq(text, "\n") {
		line := ""
		for word := range strings.FieldsSeq(paragraph) {
			switch {
			case line == "":
				line = word
			case utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) <= width:
				line += " " + word
			default:
				lines, line = append(lines, line), word
			}
		}
		lines = append(lines, line)
	}
	return lines
}

// Paragraph returns text after indent, wrapped to [Columns]. Continuation lines are indented by two
// more spaces.
func Paragraph(indent, text string) string {
	hanging := indent + "  "
	return indent + strings.Join(Wrap(text, Columns-len(hanging)), "\n"+hanging)
}
