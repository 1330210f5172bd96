package doccheck

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed"
)

const module = "github.com/quorumlock/redlock"

// brokenOnPurpose lists the lines of the release that no longer compile because of a change that
// has a row in CHANGELOG.md. An entry is a position in the release, such as "docs/usage.md:21".
var brokenOnPurpose = []string{}

var (
	exampleFunction = regexp.MustCompile(`(?m)^func Example\w*\(\)`)
	errInternal     = errors.New("internal packages may change")

	// missingOwnMember matches only the example's own types, whose names have no package.
	missingOwnMember = regexp.MustCompile(`\(type \*?\w+ has no field or method`)
)

func TestGoBlocksOfTheReleaseCompile(t *testing.T) {
	manual := slices.DeleteFunc(releasedFiles(t), func(f file) bool { return !f.isUserManual() })
	require.Greater(t, len(manual), 10)

	reportUnintended(t, manual.brokenSnippets(t))
}

func TestExamplesOfTheReleaseCompile(t *testing.T) {
	examples := parseExamples(t, releasedFiles(t))
	require.Contains(t, examples.sources, module+"_test")
	require.Contains(t, examples.sources, module+"/examples/nightly")

	for _, importPath := range slices.Sorted(maps.Keys(examples.sources)) {
		examples.check(importPath)
	}
	reportUnintended(t, examples.problems)
}

// reportUnintended fails the test for each problem that brokenOnPurpose does not list.
func reportUnintended(t *testing.T, problems []string) {
	t.Helper()
	for _, problem := range problems {
		isIntended := slices.ContainsFunc(brokenOnPurpose, func(position string) bool {
			return strings.HasPrefix(problem, position+":")
		})
		if !isIntended {
			t.Errorf("in the release, %s", problem)
		}
	}
}

// releasedFiles reads the Go and Markdown files of the release, except those in testdata directories.
func releasedFiles(t *testing.T) repository {
	t.Helper()
	const commitNotFound = 3
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "bash", root+"/tests/integration/upgrade/checkout")
	cmd.Stderr = &stderr
	directory, err := cmd.Output()
	if cmd.ProcessState.ExitCode() == commitNotFound {
		testbed.Need(t, "history", errors.New(stderr.String()))
	}
	require.NoError(t, err, stderr.String())

	var r repository
	tree := os.DirFS(strings.TrimSpace(string(directory)))
	err = fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.Name() == "testdata" {
			return fs.SkipDir
		}
		if extension := path.Ext(name); extension != ".go" && extension != ".md" {
			return nil
		}

		content, err := fs.ReadFile(tree, name)
		r = append(r, newFile(name, content))
		return err
	})
	require.NoError(t, err)
	return r
}

func (f file) isUserManual() bool {
	return path.Base(f.path) == "README.md" || strings.HasPrefix(f.path, "docs/")
}

// examplePackage returns the import path of a file that has an Example function or belongs to a
// program in examples/. It returns "" for any other file.
func (f file) examplePackage() string {
	importPath := path.Join(module, path.Dir(f.path))
	isTest := strings.HasSuffix(f.path, "_test.go")
	switch {
	case path.Ext(f.path) != ".go" || isInternal(importPath):
		return ""
	case isTest && exampleFunction.Match(f.content):
		return importPath + "_test"
	case !isTest && strings.HasPrefix(f.path, "examples/"):
		return importPath
	default:
		return ""
	}
}

// isInternal reports whether a package of this repository is one that users cannot import.
func isInternal(importPath string) bool {
	return strings.HasPrefix(importPath, module) && strings.Contains(importPath+"/", "/internal/")
}

// An exampleChecker type-checks the packages of examples against the workspace.
type exampleChecker struct {
	fset      *token.FileSet
	sources   map[string][]*ast.File // by import path
	workspace importer
	checked   map[string]*types.Package
	problems  []string
}

func parseExamples(t *testing.T, r repository) *exampleChecker {
	t.Helper()
	c := &exampleChecker{
		fset:    token.NewFileSet(),
		sources: map[string][]*ast.File{},
		checked: map[string]*types.Package{},
	}

	var all []snippet
	for _, f := range r {
		importPath := f.examplePackage()
		if importPath == "" {
			continue
		}

		syntax, err := parser.ParseFile(c.fset, f.path, f.content, 0)
		require.NoError(t, err)
		c.sources[importPath] = append(c.sources[importPath], syntax)
		all = append(all, snippet{syntax: syntax, wholeFile: true})
	}

	c.workspace = loadImports(t, all)
	return c
}

// check type-checks a package of the examples once, and adds its errors to c.problems.
func (c *exampleChecker) check(importPath string) *types.Package {
	if pkg, ok := c.checked[importPath]; ok {
		return pkg
	}

	importsInternal := false // the errors of imports come first
	config := &types.Config{Importer: c, Error: func(err error) {
		switch text := err.Error(); {
		case strings.Contains(text, errInternal.Error()):
			importsInternal = true
		case importsInternal && missingOwnMember.MatchString(text): // the type embeds one that Import has refused
		default:
			c.problems = append(c.problems, text)
		}
	}}
	pkg, _ := config.Check(importPath, c.fset, c.sources[importPath], nil) // reported through config.Error
	c.checked[importPath] = pkg
	return pkg
}

// Import prefers the examples' own packages to those of the workspace. It refuses an internal
// package, which an example may use for its setup, so the type checker ignores that package's uses.
func (c *exampleChecker) Import(importPath string) (*types.Package, error) {
	if isInternal(importPath) {
		return nil, errInternal
	}
	if _, ok := c.sources[importPath]; ok {
		return c.check(importPath), nil
	}
	return c.workspace.Import(importPath)
}
