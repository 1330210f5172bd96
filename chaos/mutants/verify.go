package main

import (
	"context"
	"errors"
	"fmt"
	gobuild "go/build"
	"path"
	"path/filepath"
	"slices"
)

// verify checks, without running anything, that the mutants apply and compile and that their
// tests exist. The error lists the problems of all mutants.
func verify(ctx context.Context, lib *library, mutants []Mutant) error {
	if _, err := lib.declarations(); err != nil {
		return err
	}
	types, tests := newTypeChecker(lib), testIndex{}
	var errs []error
	for i := range mutants {
		m := &mutants[i]
		files, err := m.files(lib)
		if err == nil {
			if err := types.load(ctx, goPackages(files)); err != nil {
				return err // the unmodified library does not build
			}
			if err = types.check(ctx, files); err != nil {
				err = fmt.Errorf("mutant %s does not compile: %w", m.Name, err)
			}
		}
		for _, t := range m.Trials {
			if missing := tests.find(lib, t); missing != nil {
				err = errors.Join(err, fmt.Errorf("mutant %s is stale: %w", m.Name, missing))
			}
		}
		if err != nil {
			errs = append(errs, err)
		}
	}
	if len(errs) > 0 {
		return fmt.Errorf("%d of %d mutants cannot run:\n%w", len(errs), len(mutants), errors.Join(errs...))
	}
	return nil
}

// files returns the changed files in the form in which the mutant is built. The shared form
// keeps the original functions, so the mutant may remove the last use of an import.
func (m *Mutant) files(lib *library) (map[string]string, error) {
	files, shared, err := share(lib, []Mutant{*m})
	if err != nil || shared[0] {
		return files, err
	}
	return m.apply(lib)
}

// goPackages returns the sorted directories of the Go files among files.
func goPackages(files map[string]string) (dirs []string) {
	for name := range files {
		if path.Ext(name) == ".go" {
			dirs = append(dirs, path.Dir(name))
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// A testIndex caches the names of the functions in test files, by directory.
type testIndex map[string][]string

// find returns an error if the trial names a test that its package does not have.
func (index testIndex) find(lib *library, t Trial) error {
	if t.Test == "" {
		return nil
	}
	names, ok := index[t.Package]
	if !ok {
		pkg, err := gobuild.ImportDir(filepath.Join(lib.dir, t.Package), 0)
		if err != nil {
			return fmt.Errorf("package of %s: %w", t.Test, err)
		}
		for _, file := range slices.Concat(pkg.TestGoFiles, pkg.XTestGoFiles) {
			s, err := lib.parse(path.Join(t.Package, file))
			if err != nil {
				return err
			}
			for name := range s.funcs {
				names = append(names, name)
			}
		}
		index[t.Package] = names
	}
	if !slices.Contains(names, t.Test) {
		return fmt.Errorf("package %q has no test %s", t.Package, t.Test)
	}
	return nil
}
