package main

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// Most mutants share one program, which is built once. For each function that a mutant changes, the
// program has the original and the mutant's variant. The original begins with a switch on the
// number of the active mutant:
//
//	func (f *fleet) now() time.Duration {
//		switch mutantNumber {
//		case 17:
//			return f.nowMutant17()
//		}
//		return f.clock.Now()
//	}
//
// All calls go through the original function, so the process behaves as if the mutant had been
// built alone. A mutant that changes more than function bodies gets its own build.

// A sharedFile is a source file of the shared program, with the changes of all its mutants.
type sharedFile struct {
	*source
	variants map[string][]int // numbers of the mutants that change a function, by keyOf
	added    []string         // declarations to append to the file
	imports  []string         // imports to add
}

// share returns the changed files of the shared program, by path in the module. shared[i] reports
// whether the program includes mutants[i], whose number is i+1.
func share(lib *library, mutants []Mutant) (files map[string]string, shared []bool, err error) {
	all, declares := map[string]*sharedFile{}, map[string]bool{}
	shared = make([]bool, len(mutants))
	for i := range mutants {
		if shared[i], err = mutants[i].addTo(all, declares, lib, i+1); err != nil {
			return nil, nil, err
		}
	}
	files = map[string]string{}
	for name, f := range all {
		files[name] = f.String()
	}
	return files, shared, nil
}

// addTo adds the mutant's changes to files, unless the mutant needs its own build. The map declares
// holds the names that the shared mutants have added so far, which must not collide.
func (m *Mutant) addTo(files map[string]*sharedFile, declares map[string]bool, lib *library, number int) (added bool, err error) {
	texts, err := m.apply(lib)
	if err != nil {
		return false, err
	}
	changes, sources := map[string]change{}, map[string]*source{}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if path.Ext(name) != ".go" {
			return false, nil
		}
		if files[name] == nil {
			original, err := lib.parse(name)
			if err != nil {
				return false, err
			}
			files[name] = &sharedFile{source: original, variants: map[string][]int{}}
		}
		if sources[name], err = newSource(name, texts[name]); err != nil {
			return false, fmt.Errorf("mutant %s does not compile: %w", m.Name, err)
		}
		c, ok := files[name].changeTo(sources[name])
		if !ok || slices.ContainsFunc(c.declares, func(what string) bool { return declares[path.Dir(name)+"."+what] }) {
			return false, nil
		}
		changes[name] = c
	}
	for name, c := range changes {
		files[name].add(c, sources[name], number)
		for _, what := range c.declares {
			declares[path.Dir(name)+"."+what] = true
		}
	}
	return true, nil
}

// add adds the change c of the mutant with the given number. changed is the mutated file.
func (f *sharedFile) add(c change, changed *source, number int) {
	for _, key := range c.funcs {
		f.variants[key] = append(f.variants[key], number)
		f.added = append(f.added, changed.variant(changed.funcs[key], number))
	}
	f.added = append(f.added, c.added...)
	for _, i := range c.imports {
		if !slices.Contains(f.imports, i) {
			f.imports = append(f.imports, i)
		}
	}
}

// String returns the text of the file.
func (f *sharedFile) String() string {
	var out strings.Builder
	written := f.offset(f.file.Name.End())
	out.WriteString(f.text[:written])
	for _, i := range f.imports {
		out.WriteString("; import " + i)
	}
	functions := slices.SortedFunc(maps.Keys(f.variants), func(a, b string) int { return cmp.Compare(f.funcs[a].Pos(), f.funcs[b].Pos()) })
	for _, key := range functions {
		fn := f.funcs[key]
		out.WriteString(f.text[written:f.offset(fn.Pos())])
		out.WriteString(dispatchHeader(fn, f.variants[key]))
		written = f.offset(fn.Body.Lbrace) + 1
	}
	out.WriteString(f.text[written:])
	for _, text := range f.added {
		out.WriteString("\n" + text + "\n")
	}
	return out.String()
}
