package terminal_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/bench/internal/terminal"
)

func TestWrapBreaksAtSpacesAndInsideOverlongWords(t *testing.T) {
	for text, want := range map[string][]string{
		"":              nil,
		"ab cd":         {"ab cd"},
		"ab cd ef":      {"ab cd", "ef"},
		"a bcdefghi j":  {"a", "bcdef", "ghi j"},
		"  äöüäöü":      {"  äöü", "äöü"},
		"abcde   fghij": {"abcde", "fghij"},
	} {
		assert.Equal(t, want, terminal.Wrap(text, 5), text)
	}
}

func TestWriterIndentsContinuationLines(t *testing.T) {
	var b strings.Builder
	full := strings.Repeat("x", terminal.Width-2)
	fmt.Fprintf(terminal.Writer(&b), "a  b\n\n  %s more\n", full)
	assert.Equal(t, "a  b\n\n  "+full+"\n    more\n", b.String())
}
