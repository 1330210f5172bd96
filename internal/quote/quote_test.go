package quote

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestUnsafeTextIsQuotedAndTruncated(t *testing.T) {
	for _, c := range []struct{ name, in, ifNeeded, always string }{
		{"empty", "", "", `""`},
		{"at the limit", "a cé", "a cé", `"a cé"`},
		{"over the limit", "abcdef", `"abcde"... (6 bytes)`, `"abcde"... (6 bytes)`},
		{"newline", "a\nb", `"a\nb"`, `"a\nb"`},
		{"terminal escape", "\x1b[2J", `"\x1b[2J"`, `"\x1b[2J"`},
		{"bidirectional override", "\u202e", `"\u202e"`, `"\u202e"`},
		{"invalid UTF-8", "\xff", `"\xff"`, `"\xff"`},
		{"rune across the limit", "ab😀", `"ab"... (6 bytes)`, `"ab"... (6 bytes)`},
	} {
		assert.Equal(t, c.ifNeeded, IfNeeded(c.in, 5), c.name)
		assert.Equal(t, c.always, Always(c.in, 5), c.name)
	}
}

func TestCleanReturnsOnePrintableLine(t *testing.T) {
	assert.Equal(t, "é b ?[2J??", Clean("é\nb\t\x1b[2J\xff\u202e"))
}

func TestLongNamesAreShortened(t *testing.T) {
	full := strings.Repeat("x", MaxValue)
	for _, c := range []struct{ in, short, quoted string }{
		{"a\n", "a\n", `"a\n"`},
		{full, full, `"` + full + `"`},
		{full + "y", full + "...", `"` + full + `..." (81 bytes)`},
		{full[1:] + "é", full[1:] + "...", `"` + full[1:] + `..." (81 bytes)`},
	} {
		assert.Equal(t, c.short, Shorten(c.in))
		assert.Equal(t, c.quoted, Name(c.in))
	}
}
