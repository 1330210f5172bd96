package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// What a process with a mutant is told by its environment.
const (
	reachedVariable = "REDLOCK_MUTANT_REACHED" // the file that it makes when the mutant is reached
	numberVariable  = "REDLOCK_MUTANT"         // which of the mutants of its program it has; none: 0
)

// reachedSource has what mutants call. It is added to each package that a mutant changes.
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

// apply returns the changed text of the files that the mutant changes, by path in the module.
func (m *Mutant) apply(module string) (map[string]string, error) {
	changed := map[string]string{}
	for _, e := range m.Edits {
		text, ok := changed[e.File]
		if !ok {
			data, err := os.ReadFile(filepath.Join(module, e.File))
			if err != nil {
				return nil, fmt.Errorf("mutant %s: %w", m.Name, err)
			}
			text = string(data)
		}
		if n := strings.Count(text, e.Old); n != 1 {
			return nil, &staleError{m.Name, e.File, n}
		}
		changed[e.File] = strings.Replace(text, e.Old, e.New, 1)
	}
	return changed, nil
}

// writeOverlay writes what go build -overlay wants to have the changed files, by path in the module, to
// folder, and returns the path. The overlay also includes scheduler, whose paths are absolute.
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
		dir := path.Dir(file)
		name := path.Base(dir)
		if dir == "." {
			name = "redlock"
		}
		if path.Ext(file) == ".go" {
			if err := write(filepath.Join(module, dir, "mutant_reached.go"), fmt.Sprintf(reachedSource, name)); err != nil {
				return "", err
			}
		}
	}
	data, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(folder, "overlay.json")
	return overlay, os.WriteFile(overlay, data, 0o666)
}
