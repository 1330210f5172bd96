package main

import (
	"fmt"
	"slices"
)

// A Mutant is a bug, as data.
type Mutant struct {
	Name    string
	Breaks  string   // in one line
	Edits   []Edit   // what makes the bug
	Trials  []Trial  // one after the other, until it is killed
	Killers []string // the checks that may kill it: names of package check, or those below
}

// An Edit changes one place of a file, in which Old occurs exactly once. Where New does something else
// than Old it calls reached(), or hit(v), which returns v: a mutant that is never reached was not
// tested.
type Edit struct{ File, Old, New string }

// A Trial is a plan that is run with a mutant, with many seeds, or a test.
type Trial struct {
	Plan     string
	Test     string // for what no plan shows; there is no plan then
	Subtests string // a -test.run pattern for the subtests of Test; empty: all
	Package  string // the folder of Test, one of testPackages
	Wire     bool   // in simulated time, but on the lock's real connections
	Seeds    int    // at most; 0: as many as the flag says
}

// seeds returns how many seeds the trial has if plans have so many at most.
func (t Trial) seeds(most int) int {
	switch {
	case t.Test != "":
		return 1
	case t.Seeds > 0:
		return min(most, t.Seeds)
	}
	return most
}

func (t Trial) String() string {
	switch {
	case t.Test != "":
		return t.Test
	case t.Wire:
		return t.Plan + " (wire)"
	}
	return t.Plan
}

// nodes is how many nodes every trial has.
const nodes = 5

// What kills a mutant besides the checks of package check.
const (
	killPanic = "panic"
	killLeak  = "leaked goroutine" // package synctest found goroutines that wait forever
	killTest  = "test"
)

// simulated returns trials of plans in simulated time.
func simulated(plans ...string) (trials []Trial) {
	for _, p := range plans {
		trials = append(trials, Trial{Plan: p})
	}
	return trials
}

// byTest returns a trial that is a test of the lock.
func byTest(name string) []Trial { return []Trial{{Test: name, Package: lockTests}} }

// byLiveTest returns a trial that is a test of the lock's connections.
func byLiveTest(name string) []Trial { return []Trial{{Test: name, Package: liveTests}} }

// byLiveSubtests is like byLiveTest, but runs only the subtests that match pattern.
func byLiveSubtests(name, pattern string) []Trial {
	return []Trial{{Test: name, Subtests: pattern, Package: liveTests}}
}

// byTransportTest returns a trial that is a test of package redisnode.
func byTransportTest(name string) []Trial { return []Trial{{Test: name, Package: transportTests}} }

// onWire returns trials of plans on the lock's real connections, which take longer than
// those of the simulation.
func onWire(plans ...string) (trials []Trial) {
	for _, p := range plans {
		trials = append(trials, Trial{Plan: p, Wire: true, Seeds: 40})
	}
	return trials
}

// Catalog returns all mutants.
func Catalog() []Mutant {
	return slices.Concat(quorumMutants, validityMutants, undoMutants, extensionMutants, lossMutants, contentionMutants, queueMutants, scriptMutants, silenceMutants, powerMutants, wireMutants, connMutants, pipelineMutants, resultMutants, upkeepMutants, blindMutants, suiteMutants, fenceMutants)
}

// may reports whether a check may kill the mutant.
func (m *Mutant) may(check string) bool { return slices.Contains(m.Killers, check) }

// A staleError says that an edit does not fit the source any more.
type staleError struct {
	mutant, file string
	count        int
}

func (e *staleError) Error() string {
	return fmt.Sprintf("mutant %s is stale: its old text occurs %d times in %s, want once", e.mutant, e.count, e.file)
}
