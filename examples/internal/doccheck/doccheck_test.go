package doccheck

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/yuin/goldmark/v2/ast"
	"golang.org/x/tools/txtar"

	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

func TestGoBlocksCompile(t *testing.T) {
	for _, problem := range trackedFiles(t).brokenSnippets(t) {
		t.Error(problem)
	}
}

// inFakeTime runs the manual's test in a synctest bubble, so that a stalled machine cannot use up
// that test's wait limit.
const inFakeTime = `package report

import (
	"testing"
	"testing/synctest"
)

func TestSendInFakeTime(t *testing.T) { synctest.Test(t, TestSend) }
`

func TestTheManualsExampleOfATestPasses(t *testing.T) {
	directory := t.TempDir()
	example := filepath.Join(directory, "report_test.go")
	runner := filepath.Join(directory, "runner_test.go")
	require.NoError(t, os.WriteFile(example, []byte(recipe.Code(t, "docs/usage.md", "Test your code")), 0o600))
	require.NoError(t, os.WriteFile(runner, []byte(inFakeTime), 0o600))

	output, err := exec.CommandContext(t.Context(), "go", "test", "-v", "-run", "InFakeTime", example, runner).CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.Contains(t, string(output), "--- PASS: TestSend")
}

// triggerHeader turns the manual's function trigger into a file.
const triggerHeader = `package recipe

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock"
)

`

func TestTheManualsRecipeMergesTriggersAndLosesNone(t *testing.T) {
	directory := t.TempDir()
	function := filepath.Join(directory, "trigger.go")
	tests := filepath.Join(directory, "trigger_test.go")
	code := recipe.Code(t, "docs/patterns.md", "Merge triggers into one more run")
	require.NoError(t, os.WriteFile(function, []byte(triggerHeader+code), 0o600))
	require.NoError(t, os.WriteFile(tests, []byte(recipe.File(t, "examples/internal/doccheck/testdata/trigger_test.go")), 0o600))

	output, err := exec.CommandContext(t.Context(), "go", "test", "-v", function, tests).CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.Contains(t, string(output), "--- PASS: TestTriggers")
}

func TestLinksAndPageReferencesResolve(t *testing.T) {
	for _, problem := range trackedFiles(t).brokenLinks() {
		t.Error(problem)
	}
}

func TestTheLayoutTablesListExistingDirectories(t *testing.T) {
	r := trackedFiles(t)
	for path, least := range map[string]int{"README.md": 6, "CONTRIBUTING.md": 4} {
		page, _ := r.find(path)
		directories := page.listedDirectories()
		require.GreaterOrEqual(t, len(directories), least, path)
		for _, name := range directories {
			assert.True(t, r.hasDirectory(name), "%s lists %s/, which does not exist", path, name)
		}
	}
}

// A word of a shell block is a path in the clone if it starts with "./" or "examples/".
func TestShellBlocksNameFilesOfTheClone(t *testing.T) {
	r := trackedFiles(t)
	paths := regexp.MustCompile(`\s((\./|examples/)\w[\w./-]*\w)`)
	checked := 0
	for _, page := range r {
		for _, block := range descendants[*ast.CodeBlock](page.markdown) {
			if language, _ := block.Language(page.content); language != "sh" {
				continue
			}
			script := block.Value.Str(page.content)
			directory := "."
			if rest, ok := strings.CutPrefix(script, "cd "); ok {
				directory = strings.Fields(rest)[0]
			}
			for _, match := range paths.FindAllStringSubmatch(script, -1) {
				name := path.Join(directory, match[1])
				_, isFile := r.find(name)
				assert.True(t, isFile || r.hasDirectory(name), "%s runs %s, which does not exist", page.path, match[1])
				checked++
			}
		}
	}
	require.Greater(t, checked, 10)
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
