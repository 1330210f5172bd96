package main

import "slices"

// A Mutant is a bug, as data.
type Mutant struct {
	Name    string
	Breaks  string   // in one line
	Edits   []Edit   // what makes the bug
	Trials  []Trial  // one after the other, until it is killed
	Killers []string // the checks that may kill it: names of package check, or those below
}

// A Trial is a plan that is run with a mutant, with many seeds, or a test.
type Trial struct {
	Plan     string
	Test     string // for what no plan shows; there is no plan then
	Subtests string // a -test.run pattern for the subtests of Test; empty: all
	Package  string // the directory of Test, relative to the module root; "." for the root package
	Wire     bool   // in simulated time, but on the lock's real connections
	Seeds    int    // at most; 0: as many as the flag says
}

// seeds returns how many seeds the trial has if plans have so many at most.
func (t Trial) seeds(limit int) int {
	switch {
	case t.Test != "":
		return 1
	case t.Seeds > 0:
		return min(limit, t.Seeds)
	}
	return limit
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

// Directories of the tests that kill most mutants.
const (
	lockTests      = "tests"
	liveTests      = "tests/integration/redis"
	transportTests = "internal/redisnode"
)

// byTestIn returns a trial that runs a test of the package in dir, such as "internal/ledger".
func byTestIn(dir, name string) []Trial { return []Trial{{Test: name, Package: dir}} }

// byTest returns a trial that is a test of the lock.
func byTest(name string) []Trial { return byTestIn(lockTests, name) }

// byLiveTest returns a trial that is a test of the lock's connections.
func byLiveTest(name string) []Trial { return byTestIn(liveTests, name) }

// byLiveSubtests is like byLiveTest, but runs only the subtests that match pattern.
func byLiveSubtests(name, pattern string) []Trial {
	return []Trial{{Test: name, Subtests: pattern, Package: liveTests}}
}

// byTransportTest returns a trial that is a test of package redisnode.
func byTransportTest(name string) []Trial { return byTestIn(transportTests, name) }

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
	return slices.Concat(
		quorumMutants, tokenMutants, validityMutants, optionsMutants, contentionMutants,
		retryMutants, queueMutants, extensionMutants, keepAliveMutants, repairMutants,
		lossMutants, releaseMutants, cleanupMutants, healthMutants, connectionMutants,
		pipelineMutants, fenceMutants, shutdownMutants, restartGuardMutants, lossGuardMutants,
		transferMutants, lockSetMutants, harnessMutants,
	)
}

// may reports whether a check may kill the mutant.
func (m *Mutant) may(check string) bool { return slices.Contains(m.Killers, check) }

// testPackages returns the sorted directories of the tests that the mutants' trials name.
func testPackages(mutants []Mutant) (dirs []string) {
	for _, m := range mutants {
		for _, t := range m.Trials {
			if t.Test != "" {
				dirs = append(dirs, t.Package)
			}
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
