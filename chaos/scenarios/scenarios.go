// Package scenarios holds the scenario files that ship with the harness. Load them by name with
// [github.com/quorumlock/redlock/chaos/harness.Load], or copy one to start your own.
package scenarios

import (
	"embed"
	"slices"
	"strings"
)

// Files has the file NAME.yaml for each scenario.
//
//go:embed *.yaml
var Files embed.FS

// Names returns the names of the scenarios, sorted.
func Names() (names []string) {
	files, _ := Files.ReadDir(".") // the root always exists
	for _, file := range files {
		names = append(names, strings.TrimSuffix(file.Name(), ".yaml"))
	}
	slices.Sort(names)
	return names
}

// Conformance returns the names of the scenarios that test the rules of Redlock, which the chaos
// command runs for "-scenario conformance". A correct Redlock passes all of them. They take about four
// minutes one by one, and mostly wait, so several can run at a time.
func Conformance() []string {
	return []string{
		"crashed-holder", "late-requests", "split-brain", "holder-cut-off", "restarted-client",
		"slow-replies", "fractional-ttl", "lost-replies", "two-down", "minority-down",
	}
}
