package strictyaml_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
)

type step struct {
	At    int    `json:"at"`
	Reply string `json:"reply"`
}

type stepList struct {
	Steps []step `json:"steps"`
}

func decodeSteps(text string) ([]step, error) {
	var list stepList
	err := strictyaml.Decode(&strictyaml.File{Name: "f"}, strings.NewReader(text), &list)
	return list.Steps, err
}

func TestInvalidYAMLThatEarlierReleasesAcceptedKeepsItsMeaning(t *testing.T) {
	for text, want := range map[string]step{
		"steps:\n  - {at: 1}# comment":                        {At: 1},
		"steps: [# comment\n  {at: 1}]":                       {At: 1},
		"steps:\n  - reply: \"a#b\"# comment\n    at: 1":      {At: 1, Reply: "a#b"},
		"steps:\n  - reply: |-# comment\n      a":             {Reply: "a"},
		"steps:\n  - reply: \"it\\'s \\\\'\"":                 {Reply: `it's \'`},
		"steps:\n  - {reply: a,\nat: 1}":                      {At: 1, Reply: "a"},
		"steps:\n  - {at: 1, reply: ERR a:b isn't valid:}":    {At: 1, Reply: "ERR a:b isn't valid:"},
		"steps:\n  - {reply: ERR:,\nat: 1}# comment\n# ERR:}": {At: 1, Reply: "ERR:"},
	} {
		// The position of the mistake must not depend on how the text before it is encoded.
		for name, saved := range map[string]string{
			"plain":     text,
			"non-ASCII": "# é 🔒\n" + text,
			"CRLF":      strings.ReplaceAll("# comment\n\n"+text, "\n", "\r\n"),
			"BOM":       "\ufeff" + text,
			"UTF-16LE":  "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
		} {
			got, err := decodeSteps(saved)
			require.NoError(t, err, "%s: %q", name, text)
			assert.Equal(t, []step{want}, got, "%s: %q", name, text)
		}
	}
}

func TestASyntaxErrorNamesTheLineAndTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"steps:\n  - reply: \"a\n    at: 1\n":    "line 4: found unexpected end of stream while scanning a quoted scalar that starts on line 2",
		"steps:\n  - {at: 1\n  - {at: 2}\n":      "line 3: did not find expected ',' or '}' while parsing a flow mapping that starts on line 2",
		"steps:\n  - reply: a: b\n":              "line 2: mapping values are not allowed in this context",
		"steps:\n  - reply: \"\\q\"\n":           "line 2: found unknown escape character",
		"steps:\n  - {at: 1}# a\n  - {at: x}# b": `f:3: steps[1].at: got "x", want a whole number`,
		"steps:\n  - {reply: a,\nat: x}\n  - {}": `f:3: steps[0].at: got "x", want a whole number`,
		"steps:\n  - {reply: 'a':}\n  - {at: 1}": "line 2: did not find expected ',' or '}'",
	} {
		_, err := decodeSteps(text)
		assert.ErrorContains(t, err, want)
	}
}
