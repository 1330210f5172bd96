package doccheck

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"go/types"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	markdown "github.com/yuin/goldmark/v2/ast"
	"golang.org/x/tools/go/packages"
)

var unused = regexp.MustCompile(`(declared|imported( as \w+)?) and not used`)

// A snippet is a Go code block, wrapped if necessary so that it parses as a file.
type snippet struct {
	syntax    *ast.File
	wholeFile bool // the block has its own package clause and cannot use the prelude
}

// brokenSnippets returns a message for each syntax or type error in a Go block.
func (r repository) brokenSnippets(t *testing.T) []string {
	t.Helper()
	fset := token.NewFileSet()
	snippets, problems := r.parseSnippets(fset)
	preludeSyntax, err := parser.ParseFile(fset, "testdata/prelude.go", nil, 0)
	require.NoError(t, err)
	imports := loadImports(t, append(snippets, snippet{syntax: preludeSyntax}))
	prelude, err := (&types.Config{Importer: imports}).Check("prelude", fset, []*ast.File{preludeSyntax}, nil)
	require.NoError(t, err)

	for _, s := range snippets {
		pkg := types.NewPackage("snippet", s.syntax.Name.Name)
		if !s.wholeFile {
			// A first pass finds the names that the block declares or imports itself.
			declared := types.NewPackage("snippet", "snippet")
			typeCheck(fset, declared, s, imports)
			predeclare(pkg, prelude, declared.Scope().Child(0))
		}
		problems = append(problems, typeCheck(fset, pkg, s, imports)...)
	}
	return problems
}

func (r repository) parseSnippets(fset *token.FileSet) (snippets []snippet, problems []string) {
	for _, f := range r {
		for _, block := range descendants[*markdown.CodeBlock](f.markdown) {
			language, _ := block.Language(f.content)
			isGo := strings.EqualFold(language, "go") || strings.EqualFold(language, "golang")
			lines := block.Value.Segments()
			if !isGo || len(lines) == 0 {
				continue
			}
			// The line directive makes errors refer to the Markdown file.
			code := fmt.Sprintf("//line %s\n%s", f.position(lines[0].Start), block.Value.Str(f.content))
			if s, err := parseSnippet(fset, code); err != nil {
				problems = append(problems, err.Error())
			} else {
				snippets = append(snippets, s)
			}
		}
	}
	return snippets, problems
}

// parseSnippet parses code as a file, as declarations and as statements. If all three fail,
// it returns the error of the form that parsed the most lines.
func parseSnippet(fset *token.FileSet, code string) (snippet, error) {
	var furthest *scanner.Error
	for i, form := range []string{
		"%s",
		"package snippet\n%s",
		"package snippet; func _() error {\n%s; panic(0) }",
	} {
		syntax, err := parser.ParseFile(fset, "", fmt.Sprintf(form, code), 0)
		list, failed := errors.AsType[scanner.ErrorList](err)
		if !failed {
			return snippet{syntax: syntax, wholeFile: i == 0}, err
		}
		if furthest == nil || list[0].Pos.Line >= furthest.Pos.Line {
			furthest = list[0]
		}
	}
	return snippet{}, furthest
}

// predeclare adds the prelude's imports and variables to pkg, except for the names that are already
// taken.
func predeclare(pkg, prelude *types.Package, taken *types.Scope) {
	var objects []types.Object
	for _, imported := range prelude.Imports() {
		objects = append(objects, types.NewPkgName(token.NoPos, pkg, imported.Name(), imported))
	}
	for _, name := range prelude.Scope().Names() {
		objects = append(objects, prelude.Scope().Lookup(name))
	}
	for _, object := range objects {
		if _, own := taken.LookupParent(object.Name(), token.NoPos); own == nil {
			pkg.Scope().Insert(object)
		}
	}
}

func typeCheck(fset *token.FileSet, pkg *types.Package, s snippet, imports importer) (problems []string) {
	config := &types.Config{Importer: imports, Error: func(err error) {
		if !unused.MatchString(err.Error()) {
			problems = append(problems, err.Error())
		}
	}}
	_ = types.NewChecker(config, fset, pkg, nil).Files([]*ast.File{s.syntax}) // reported through config.Error
	return problems
}

// An importer holds loaded packages by import path.
type importer map[string]*packages.Package

// loadImports loads all imports in one call, so that they share the types of their dependencies.
func loadImports(t *testing.T, snippets []snippet) importer {
	t.Helper()
	var paths []string
	for _, s := range snippets {
		for _, spec := range s.syntax.Imports {
			paths = append(paths, strings.Trim(spec.Path.Value, "\"`"))
		}
	}
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes, Dir: root}, paths...)
	require.NoError(t, err)
	imports := importer{}
	for _, pkg := range loaded {
		imports[pkg.PkgPath] = pkg
	}
	return imports
}

func (imports importer) Import(path string) (*types.Package, error) {
	pkg, ok := imports[path]
	if !ok {
		return nil, errors.New("no such package")
	}
	if len(pkg.Errors) > 0 {
		return nil, pkg.Errors[0]
	}
	return pkg.Types, nil
}
