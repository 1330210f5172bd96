package redlockgocron_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDocumentedSnippetsComeFromTheExamples(t *testing.T) {
	page, err := os.ReadFile("../docs/gocron.md")
	require.NoError(t, err)
	examples, err := os.ReadFile("example_test.go")
	require.NoError(t, err)
	snippets := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(t, snippets)
	unindent := strings.NewReplacer("\t", "").Replace
	for _, snippet := range snippets {
		assert.Contains(t, unindent(string(examples)), unindent(snippet[1]))
	}
}
