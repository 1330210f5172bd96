package doccheck

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/tools/txtar"
)

func TestGoBlocksCompile(t *testing.T) {
	for _, problem := range trackedFiles(t).brokenSnippets(t) {
		t.Error(problem)
	}
}

func TestLinksAndPageReferencesResolve(t *testing.T) {
	for _, problem := range trackedFiles(t).brokenLinks() {
		t.Error(problem)
	}
}

func TestTheLayoutTableListsExistingDirectories(t *testing.T) {
	r := trackedFiles(t)
	page, _ := r.find("CONTRIBUTING.md")
	directories := page.listedDirectories()
	require.Greater(t, len(directories), 5)
	for _, name := range directories {
		assert.True(t, r.hasDirectory(name), "CONTRIBUTING.md lists %s/, which does not exist", name)
	}
}

func TestBrokenSnippetsAreReported(t *testing.T) {
	r, want := fixture(t, "testdata/snippets.txtar")
	assert.Equal(t, want, r.brokenSnippets(t))
}

func TestBrokenLinksAndAnchorsAreReported(t *testing.T) {
	r, want := fixture(t, "testdata/links.txtar")
	assert.Equal(t, want, r.brokenLinks())
}

// fixture reads a repository from an archive whose comment lists the expected problems.
func fixture(t *testing.T, name string) (r repository, problems []string) {
	t.Helper()
	archive, err := txtar.ParseFile(name)
	require.NoError(t, err)
	for _, f := range archive.Files {
		r = append(r, newFile(f.Name, f.Data))
	}
	return r, strings.Split(strings.TrimSpace(string(archive.Comment)), "\n")
}
