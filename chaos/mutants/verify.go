package main

import (
	"context"
	"errors"
	"fmt"
	gobuild "go/build"
	"os"
	"os/exec"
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

	tests := testIndex{}
	var fitting []Mutant
	var errs []error
	for _, m := range mutants {
		_, _, err := share(lib, []Mutant{m})
		for _, t := range m.Trials {
			if missing := tests.find(lib, t); missing != nil {
				err = errors.Join(err, fmt.Errorf("mutant %s is stale: %w", m.Name, missing))
			}
		}
		if err != nil {
			errs = append(errs, err)
		} else {
			fitting = append(fitting, m)
		}
	}

	// Otherwise an error in the library would be blamed on every mutant.
	if err := goBuild(ctx, lib.dir, "./..."); err != nil {
		return err
	}

	errs = append(errs, compileErrors(ctx, lib, fitting)...)
	if len(errs) > 0 {
		return fmt.Errorf("%d of %d mutants cannot run:\n%w", len(errs), len(mutants), errors.Join(errs...))
	}
	return nil
}

// compileErrors returns an error for each mutant that does not compile. It builds the mutants
// together, and bisects them only if that fails.
func compileErrors(ctx context.Context, lib *library, mutants []Mutant) []error {
	switch err := compile(ctx, lib, mutants); {
	case err == nil:
		return nil
	case len(mutants) == 1:
		return []error{fmt.Errorf("mutant %s does not compile: %w", mutants[0].Name, err)}
	}

	half := len(mutants) / 2
	return append(compileErrors(ctx, lib, mutants[:half]), compileErrors(ctx, lib, mutants[half:])...)
}

// compile builds the mutants as a run does: in the shared program if possible, and otherwise alone.
func compile(ctx context.Context, lib *library, mutants []Mutant) error {
	files, shared, err := share(lib, mutants)
	if err != nil {
		return err
	}
	if err := compileFiles(ctx, lib, files); err != nil {
		return err
	}

	for i := range mutants {
		if shared[i] {
			continue
		}
		if files, err = mutants[i].apply(lib); err != nil {
			return err
		}
		if err := compileFiles(ctx, lib, files); err != nil {
			return err
		}
	}
	return nil
}

// compileFiles builds the packages of the changed files.
func compileFiles(ctx context.Context, lib *library, files map[string]string) error {
	packages := goPackages(files)
	if len(packages) == 0 {
		return nil
	}

	folder, err := os.MkdirTemp("", "redlock-mutants-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)

	overlay, err := writeOverlay(lib.dir, folder, files, nil)
	if err != nil {
		return err
	}
	return goBuild(ctx, lib.dir, append([]string{"-overlay", overlay}, packages...)...)
}

func goBuild(ctx context.Context, module string, args ...string) error {
	cmd := exec.CommandContext(ctx, "go", append([]string{"build", "-o", os.DevNull}, args...)...)
	cmd.Dir = module
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return nil
}

// goPackages returns the sorted packages of the Go files among files, as relative paths.
func goPackages(files map[string]string) (dirs []string) {
	for name := range files {
		if path.Ext(name) == ".go" {
			dirs = append(dirs, "./"+path.Dir(name))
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
