package main

import (
	"fmt"
	"go/ast"
	gobuild "go/build"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
)

// A library is the source tree that edits apply to. It is safe for concurrent use.
type library struct {
	dir          string
	declarations func() ([]declaration, error) // parses the packages on first use
}

// A location is a part of an unmodified file.
type location struct {
	file string // path in the module
	text string // content of the whole file
	span
}

func (l location) String() string {
	if l.start == 0 {
		return l.file
	}
	return fmt.Sprintf("%s:%d-%d", l.file, lineAt(l.text, l.start), lineAt(l.text, l.end))
}

// A declaration is a top-level function, method, type, variable or constant.
type declaration struct {
	pkg  string // package name
	name string // "Validity" or "round.apply"
	location
}

func (d declaration) qualified() string { return d.pkg + "." + d.name }

func newLibrary(dir string) *library {
	l := &library{dir: dir}
	l.declarations = sync.OnceValues(l.index)
	return l
}

// read returns the text of the file with the given path in the module.
func (l *library) read(file string) (string, error) {
	data, err := os.ReadFile(filepath.Join(l.dir, file))
	return string(data), err
}

// locate returns the code that the Target of an [Edit] names.
func (l *library) locate(target string) (location, error) {
	if strings.Contains(target, "/") || path.Ext(target) == ".go" {
		text, err := l.read(target)
		return location{path.Clean(target), text, span{0, len(text)}}, err
	}
	all, err := l.declarations()
	if err != nil {
		return location{}, err
	}
	// In "token.New", a package named token takes precedence over a type named token,
	// because the method can still be selected as "pkg.token.New".
	found := filter(all, func(d declaration) bool { return d.qualified() == target })
	if len(found) == 0 {
		found = filter(all, func(d declaration) bool { return d.name == target })
	}
	if len(found) == 1 {
		return found[0].location, nil
	}
	if len(found) > 1 {
		return location{}, fmt.Errorf("ambiguous name; use one of %s", describe(found))
	}
	suffix := path.Ext("." + target)
	if similar := filter(all, func(d declaration) bool { return path.Ext(d.qualified()) == suffix }); len(similar) > 0 {
		return location{}, fmt.Errorf("no such declaration; similar names: %s", describe(similar))
	}
	return location{}, fmt.Errorf("no such declaration in %s", l.dir)
}

func filter(all []declaration, keep func(declaration) bool) (kept []declaration) {
	for _, d := range all {
		if keep(d) {
			kept = append(kept, d)
		}
	}
	return kept
}

func describe(all []declaration) string {
	var names []string
	for _, d := range all {
		names = append(names, fmt.Sprintf("%s (%s)", d.qualified(), d.file))
	}
	return strings.Join(names, ", ")
}

// index returns the declarations of the library's packages. It skips cmd, nested modules, tests
// and files that are not built on this platform.
func (l *library) index() (all []declaration, err error) {
	err = fs.WalkDir(os.DirFS(l.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && !l.includes(name):
			return fs.SkipDir
		case entry.IsDir() || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		if built, err := gobuild.Default.MatchFile(filepath.Join(l.dir, path.Dir(name)), entry.Name()); !built {
			return err
		}
		s, err := l.parse(name)
		if err == nil {
			all = append(all, s.declarations(name)...)
		}
		return err
	})
	return all, err
}

// includes reports whether a directory below the module root can contain library packages.
func (l *library) includes(dir string) bool {
	base := path.Base(dir)
	if dir == "cmd" || base == "testdata" || base == "vendor" || base[0] == '.' || base[0] == '_' {
		return false
	}
	_, err := os.Stat(filepath.Join(l.dir, dir, "go.mod"))
	return err != nil
}

// parse reads and parses the Go file with the given path in the module.
func (l *library) parse(file string) (*source, error) {
	text, err := l.read(file)
	if err != nil {
		return nil, err
	}
	return newSource(file, text)
}

// declarations returns the declarations of s, whose path in the module is file.
func (s *source) declarations(file string) (all []declaration) {
	add := func(name string, n ast.Node) {
		all = append(all, declaration{s.file.Name.Name, name, location{file, s.text, span{s.offset(n.Pos()), s.offset(n.End())}}})
	}
	for _, d := range s.file.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			add(keyOf(d), d)
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				var extent ast.Node = spec
				if d.Lparen == token.NoPos {
					extent = d // includes the keyword
				}
				for _, name := range specNames(spec) {
					add(name, extent)
				}
			}
		}
	}
	return all
}
