package table

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Columns is the terminal width that output is wrapped to.
const Columns = 100

// Wrap splits text into lines of at most width characters, at spaces and newlines. A longer word
// gets a line of its own.
func Wrap(text string, width int) (lines []string) {
	for _, paragraph := range strings.Split(text, "\n") {
		line := ""
		for _, word := range strings.Fields(paragraph) {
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

// Clean returns s as one printable line. White space becomes a space, and control characters and
// invalid UTF-8 become a question mark.
func Clean(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == unicode.ReplacementChar:
			return '?'
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
}
