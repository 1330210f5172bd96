package tests

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheREADMEStatesTheLowestGo(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join("..", name))
		require.NoError(t, err)
		return string(text)
	}
	directive := regexp.MustCompile(`(?m)^go (\S+?)(\.0)?$`).FindStringSubmatch(read("go.mod"))
	require.NotNil(t, directive)
	lowest := directive[1]

	mention := regexp.MustCompile(`\bGo (1\.[0-9.]*[0-9])`)
	for _, document := range []string{"README.md", "CONTRIBUTING.md"} {
		for _, stated := range mention.FindAllStringSubmatch(read(document), -1) {
			assert.Equal(t, lowest, stated[1], document)
		}
	}
	assert.Contains(t, read("README.md"), "Go "+lowest+" or later")
}
