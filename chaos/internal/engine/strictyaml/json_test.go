package strictyaml_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
)

type jsonLimits struct {
	Count int `json:"count,omitempty"`
}

type jsonDocument struct {
	jsonLimits
	Name  string          `json:"name"`
	Share float64         `json:"share"`
	Waits []time.Duration `json:"waits"`
}

func decodeJSON(text string) (jsonDocument, error) {
	d := jsonDocument{Name: "default"}
	err := strictyaml.Decode(&strictyaml.File{Name: "f", Nanoseconds: true}, strings.NewReader(text), &d)
	return d, err
}

func TestJSONIsDecodedHoweverAnEditorSavedIt(t *testing.T) {
	const text = "{\n  \"count\":2,\n  \"share\": 1e-07,\n  \"name\": null,\n  \"waits\": [\n    1500,\"2s\",-3\n  ]\n}\n"
	want := jsonDocument{jsonLimits{2}, "default", 1e-7, []time.Duration{1500, 2 * time.Second, -3}}
	for name, saved := range map[string]string{
		"plain":      text,
		"tabs":       strings.ReplaceAll(text, " ", "\t"),
		"outer tabs": "\t" + strings.ReplaceAll(text, "\n", "\t\n\t"),
		"CRLF":       strings.ReplaceAll(text, "\n", "\r\n"),
		"BOM":        "\ufeff" + text,
		"UTF-16LE":   "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
		"UTF-16BE":   "\xfe\xff\x00" + strings.Join(strings.Split(text, ""), "\x00"),
	} {
		got, err := decodeJSON(saved)
		require.NoError(t, err, name)
		assert.Equal(t, want, got, name)
	}
}

func TestJSONEscapesKeepTheirMeaning(t *testing.T) {
	got, err := decodeJSON(`{"name": "a\/b \u003c \ud83d\udd12 \\/"}`)
	require.NoError(t, err)
	assert.Equal(t, jsonDocument{Name: `a/b < 🔒 \/`}, got)
}

func TestNumbersMayHaveQuotesOrAPointAndAZero(t *testing.T) {
	got, err := decodeJSON(`{"count": 3.0, "share": "0.25"}`)
	require.NoError(t, err)
	assert.Equal(t, jsonDocument{jsonLimits{3}, "default", 0.25, nil}, got)
}

func TestAnErrorInJSONNamesTheLineAndTheKey(t *testing.T) {
	for text, want := range map[string]string{
		"{\n\"cuont\": 1}":                        "f:2: cuont: unknown key; did you mean count?",
		"{\"count\": 1,\n\"count\": 2}":           "f:2: count: already set on line 1",
		"{\"waits\": [1,\n2.5]}":                  `f:2: waits[1]: got "2.5", want a duration with a unit`,
		`{"waits": [99999999999999999999]}`:       "f:1: waits[0]: got",
		`{"count": 2.5}`:                          `f:1: count: got "2.5", want a whole number`,
		"{\n// note\n\"count\": 1}":               "comments start with #",
		`{"ｃｏｕｎｔ": 1}`:                            "unknown key; want one of count, name, share, waits",
		`{"count": 1.000}`:                        "want a whole number",
		`{"share": "NaN"}`:                        "want a number",
		`{"waits": 1}`:                            "want a list",
		`{"count": 1} {"count": 2}`:               "continues after its first document",
		strings.Repeat(" ", strictyaml.MaxSize+1): "larger than the limit of 1 MiB",
	} {
		_, err := decodeJSON(text)
		assert.ErrorContains(t, err, want)
	}
}
