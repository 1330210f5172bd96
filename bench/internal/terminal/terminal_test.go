package terminal_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/bench/internal/terminal"
)

func TestWriterBreaksAtSpacesAndInsideOverlongWords(t *testing.T) {
	full := strings.Repeat("ä", terminal.Width)
	for text, want := range map[string]string{
		full:               full,
		full + "   ab cd":  full + "\n  ab cd",
		"a " + full + " j": "a\n  " + strings.Repeat("ä", terminal.Width-2) + "\n  ää j",
	} {
		var b strings.Builder
		fmt.Fprintln(terminal.Writer(&b), text)
		assert.Equal(t, want+"\n", b.String())
	}
}

func TestWriterIndentsContinuationLines(t *testing.T) {
	var b strings.Builder
	full := strings.Repeat("x", terminal.Width-2)
	fmt.Fprintf(terminal.Writer(&b), "a  b\n\n  %s more\n", full)
	assert.Equal(t, "a  b\n\n  "+full+"\n    more\n", b.String())
}
