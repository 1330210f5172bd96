package main

import (
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
)

// Environment variables of a process that runs a mutant.
const (
	reachedVariable = "REDLOCK_MUTANT_REACHED" // file to create when the mutated code runs
	numberVariable  = "REDLOCK_MUTANT"         // number of the active mutant; 0 means none
)

// reachedFile is the name of the file that holds reachedSource.
const reachedFile = "mutant_reached.go"

// reachedSource defines reached and hit for mutants. It is added to each package that a mutant
// changes.
const reachedSource = `package %s

import (
	"os"
	"strconv"
	"sync/atomic"
)

var mutantNumber, _ = strconv.Atoi(os.Getenv("` + numberVariable + `"))

var mutantReached atomic.Bool

func reached() {
	if mutantReached.Swap(true) {
		return
	}
	if err := os.WriteFile(os.Getenv("` + reachedVariable + `"), nil, 0o666); err != nil {
		panic(err)
	}
}

func hit[T any](v T) T {
	reached()
	return v
}
`

// writeOverlay writes the changed files and an overlay file for go build -overlay to folder, and
// returns the path of the overlay file. The keys of files are relative to module, and the keys of
// scheduler are absolute.
func writeOverlay(module, folder string, files, scheduler map[string]string) (string, error) {
	replace := map[string]string{}
	write := func(file, text string) error {
		if replace[file] != "" {
			return nil
		}
		changed := filepath.Join(folder, fmt.Sprint(len(replace), "_", filepath.Base(file)))
		replace[file] = changed
		return os.WriteFile(changed, []byte(text), 0o666)
	}
	for file, text := range scheduler {
		if err := write(file, text); err != nil {
			return "", err
		}
	}
	for file, text := range files {
		if err := write(filepath.Join(module, file), text); err != nil {
			return "", err
		}
		if path.Ext(file) != ".go" {
			continue
		}
		clause, err := parser.ParseFile(token.NewFileSet(), file, text, parser.PackageClauseOnly)
		if err != nil {
			return "", err
		}
		if err := write(filepath.Join(module, path.Dir(file), reachedFile), fmt.Sprintf(reachedSource, clause.Name.Name)); err != nil {
			return "", err
		}
	}
	data, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(folder, "overlay.json")
	return overlay, os.WriteFile(overlay, data, 0o666)
}
