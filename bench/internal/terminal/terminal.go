// Package terminal limits the width of the benchmark's terminal output.
package terminal

import (
	"io"
	"slices"
	"strings"
)

// Width is the maximum number of columns in a line of output.
const Width = 100

// Writer returns a writer that wraps lines longer than Width. Continuation lines are
// indented. Each Write must end with a complete line.
func Writer(w io.Writer) io.Writer { return wrapper{w} }

type wrapper struct{ out io.Writer }

func (w wrapper) Write(p []byte) (int, error) {
	var b strings.Builder
	for line := range strings.Lines(strings.ReplaceAll(string(p), "\t", "    ")) {
		line = strings.TrimSuffix(line, "\n")
		indent := strings.Repeat(" ", min(len(line)-len(strings.TrimLeft(line, " ")), Width/2)+2)
		first, rest := cut(line, Width)
		b.WriteString(first + "\n")
		for rest != "" {
			line, rest = cut(rest, Width-len(indent))
			b.WriteString(indent + line + "\n")
		}
	}
	if _, err := io.WriteString(w.out, b.String()); err != nil {
		return 0, err
	}
	return len(p), nil
}

// cut splits text after its first line. It breaks at a space, and inside a word only if the word
// is longer than a line.
func cut(text string, width int) (line, rest string) {
	runes := []rune(text)
	if len(runes) <= width {
		return text, ""
	}
	end := width
	for end > 0 && runes[end] != ' ' {
		end--
	}
	if !slices.ContainsFunc(runes[:end], func(r rune) bool { return r != ' ' }) {
		end = width
	}
	return strings.TrimRight(string(runes[:end]), " "), strings.TrimLeft(string(runes[end:]), " ")
}
