package display_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
)

func TestTextQuotesOnlyWhatCouldMislead(t *testing.T) {
	for text, want := range map[string]string{
		"settle:2026-06": "settle:2026-06",
		`größe a\b`:      `größe a\b`,
		"a\nb":           `"a\nb"`,
		"a\tb":           `"a\tb"`,
		"\x1b[2J":        `"\x1b[2J"`,
		"a\u202eb":       `"a\u202eb"`,
		"\xff":           `"\xff"`,
		`"a\nb"`:         `"\"a\\nb\""`,
	} {
		assert.Equal(t, want, display.Text(text))
	}
}

func TestValueHidesCredentials(t *testing.T) {
	for text, want := range map[string]string{
		"30 apples\r":                                 `"30 apples\r"`,
		"redis://a:6379":                              `"redis://a:6379"`,
		"redis://locks:se cr@et@a:6379":               `"redis://***@a:6379"`,
		"redis://secret@a":                            `"redis://***@a"`,
		"locks:secret@a:6379":                         `"***@a:6379"`,
		"nodes redis://:one@a,x://:2@b":               `"nodes redis://***@b"`,
		"redis://s:1?master_name=m&password=se@c&ret": `"redis://s:1?master_name=m&password=***"`,
		"redis://:one@s:1?password=two&master_name=m": `"redis://***@s:1?password=***"`,
		"ops@example.com, without colon":              `"ops@example.com, without colon"`,
	} {
		assert.Equal(t, want, display.Value(text))
	}
}
