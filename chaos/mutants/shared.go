package main

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// Most mutants share one program, which is built once: it has each function that a mutant changes in the
// original's form and in the mutant's, and the original's begins by asking which mutant the process has:
//
//	func (f *fleet) now() time.Duration {
//		switch mutantNumber {
//		case 17:
//			return f.nowMutant17()
//		}
//		return f.clock.Now()
//	}
//
// All calls go through the original's name, so the process does what the mutant built alone does. Mutants
// that change more than functions are built alone.

// A sharedFile is a file as mutants change it.
type sharedFile struct {
	*source
	variants map[string][]int // numbers of the mutants that change a function, by its key
	added    []string         // declarations at its end
	imports  []string         // new ones
}

// share returns the changed files of a program that has many mutants, by path in the module, and which of
// mutants those are: the number of a mutant is its index and 1.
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

// addTo adds the mutant to files, unless it cannot share them. declares has what other mutants declare.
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

// add adds a mutant's change, of which changed is the source.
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
