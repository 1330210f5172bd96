package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"strconv"
	"strings"
)

// A typeChecker finds compile errors in the packages that a mutant changes. It uses go/types,
// which is many times faster than one go build per mutant. It is not safe for concurrent use.
type typeChecker struct {
	lib      *library
	fset     *token.FileSet
	importer types.Importer
	exports  map[string]string         // files with export data, by import path
	packages map[string]*listedPackage // by directory in the module
}

// A listedPackage is a package as go list describes it.
type listedPackage struct {
	ImportPath, Name, Export string
	GoFiles                  []string
	Module                   struct{ GoVersion string }

	parsed map[string]*ast.File // the unmodified files, by path in the module
}

func newTypeChecker(lib *library) *typeChecker {
	c := &typeChecker{lib: lib, fset: token.NewFileSet(), exports: map[string]string{}, packages: map[string]*listedPackage{}}
	c.importer = importer.ForCompiler(c.fset, "gc", func(importPath string) (io.ReadCloser, error) {
		return os.Open(c.exports[importPath])
	})
	return c
}

// load builds and parses the unmodified packages in dirs, unless they are loaded already.
func (c *typeChecker) load(ctx context.Context, dirs []string) error {
	for _, dir := range dirs {
		if c.packages[dir] != nil {
			continue
		}
		pkg, err := c.list(ctx, "./"+dir)
		if err != nil {
			return err
		}
		pkg.parsed = map[string]*ast.File{}
		for _, base := range pkg.GoFiles {
			name := path.Join(dir, base)
			text, err := c.lib.read(name)
			if err != nil {
				return err
			}
			if pkg.parsed[name], err = parser.ParseFile(c.fset, name, text, parser.SkipObjectResolution); err != nil {
				return err
			}
		}
		c.packages[dir] = pkg
	}
	return nil
}

// list builds one package and records the export data of the package and its dependencies.
func (c *typeChecker) list(ctx context.Context, pattern string) (*listedPackage, error) {
	out, err := c.goCommand(ctx, "list", "-deps", "-export", "-json=ImportPath,Name,Export,GoFiles,Module", pattern)
	if err != nil {
		return nil, err
	}
	var pkg *listedPackage
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		pkg = &listedPackage{}
		if err := d.Decode(pkg); err != nil {
			return nil, err
		}
		c.exports[pkg.ImportPath] = pkg.Export
	}
	return pkg, nil // go list prints dependencies first
}

// check returns the compile errors of the changed files, whose packages must be loaded.
func (c *typeChecker) check(ctx context.Context, files map[string]string) error {
	switch dirs := goPackages(files); len(dirs) {
	case 0:
		return nil
	case 1:
		return c.checkPackage(ctx, dirs[0], files)
	default: // one changed package may import another, whose export data is then outdated
		return c.compile(ctx, dirs, files)
	}
}

func (c *typeChecker) checkPackage(ctx context.Context, dir string, files map[string]string) error {
	pkg := c.packages[dir]
	support, err := parser.ParseFile(c.fset, reachedFile, fmt.Sprintf(reachedSource, pkg.Name), parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	syntax := []*ast.File{support}
	for _, base := range pkg.GoFiles {
		name := path.Join(dir, base)
		file := pkg.parsed[name]
		if text, changed := files[name]; changed {
			if file, err = parser.ParseFile(c.fset, name, text, parser.SkipObjectResolution); err != nil {
				return err
			}
		}
		syntax = append(syntax, file)
	}
	if err := c.listImports(ctx, syntax); err != nil {
		return err
	}
	var messages []string
	config := types.Config{Importer: c.importer, GoVersion: "go" + pkg.Module.GoVersion, Error: func(err error) {
		messages = append(messages, c.explain(err, files))
	}}
	if _, err := config.Check(pkg.ImportPath, c.fset, syntax, nil); err != nil {
		return errors.New(strings.Join(messages, "\n\t"))
	}
	return nil
}

// listImports builds the imports of files that have no export data yet.
func (c *typeChecker) listImports(ctx context.Context, files []*ast.File) error {
	for _, file := range files {
		for _, spec := range file.Imports {
			importPath, _ := strconv.Unquote(spec.Path.Value) // the parser has validated it
			if _, listed := c.exports[importPath]; listed {
				continue
			}
			if _, err := c.list(ctx, importPath); err != nil {
				return err
			}
		}
	}
	return nil
}

// explain formats a type error. In a changed file it quotes the line instead of giving its
// number, which would not match the file on disk.
func (c *typeChecker) explain(err error, files map[string]string) string {
	if e, ok := errors.AsType[types.Error](err); ok {
		at := c.fset.PositionFor(e.Pos, false)
		if text, changed := files[at.Filename]; changed {
			return fmt.Sprintf("%s: %s, in %q", at.Filename, e.Msg, abbreviate(strings.Split(text, "\n")[at.Line-1]))
		}
	}
	return err.Error()
}

// compile builds the packages in dirs with the changed files.
func (c *typeChecker) compile(ctx context.Context, dirs []string, files map[string]string) error {
	folder, err := os.MkdirTemp("", "redlock-mutants-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	overlay, err := writeOverlay(c.lib.dir, folder, files, nil)
	if err != nil {
		return err
	}
	args := []string{"build", "-overlay", overlay}
	for _, dir := range dirs {
		args = append(args, "./"+dir)
	}
	_, err = c.goCommand(ctx, args...)
	return err
}

// goCommand runs the go command in the module and returns its standard output.
func (c *typeChecker) goCommand(ctx context.Context, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = c.lib.dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}
