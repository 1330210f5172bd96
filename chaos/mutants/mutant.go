package main

import "slices"

// A Mutant describes a deliberate bug and how the test suite should detect it.
type Mutant struct {
	Name    string
	Breaks  string   // one-line description of the bug
	Edits   []Edit   // source changes that inject the bug
	Trials  []Trial  // run in order until one kills the mutant
	Killers []string // checks that may kill it: names from package check, or kill constants
}

// A Trial is either a chaos plan, which runs with many seeds, or a Go test.
type Trial struct {
	Plan     string
	Test     string // name of a test to run instead of a plan
	Subtests string // a -test.run pattern for the subtests of Test; empty means all
	Package  string // the directory of Test, relative to the module root; "." for the root package
	Wire     bool   // run Plan in simulated time with the real Redis connection code
	Seeds    int    // maximum number of seeds; 0 means the -seeds flag
}

// seeds returns the number of seeds to run, which is at most limit for a plan and 1 for a test.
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

// nodes is the number of nodes in every plan.
const nodes = 5

// Killers other than the checks of package check.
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

// Directories of the tests that kill several mutants.
const (
	lockTests      = "tests"
	liveTests      = "tests/integration/redis"
	transportTests = "internal/redis/redisnode"
	harnessTests   = "chaos/harness"
)

// byTestIn returns a trial that runs a test of the package in dir, such as "internal/lock/ledger".
func byTestIn(dir, name string) []Trial { return []Trial{{Test: name, Package: dir}} }

// byTest returns a trial that runs a test in lockTests.
func byTest(name string) []Trial { return byTestIn(lockTests, name) }

// byModel returns a trial that runs the default seeds of the model test.
func byModel() []Trial { return byTestIn("tests/model", "TestModel") }

// byLiveTest returns a trial that runs an integration test in liveTests.
func byLiveTest(name string) []Trial { return byTestIn(liveTests, name) }

// byLiveSubtests is like byLiveTest, but runs only the subtests that match pattern.
func byLiveSubtests(name, pattern string) []Trial {
	return []Trial{{Test: name, Subtests: pattern, Package: liveTests}}
}

// byTransportTest returns a trial that runs a test of package redisnode.
func byTransportTest(name string) []Trial { return byTestIn(transportTests, name) }

// onWire returns trials of plans that use the real Redis connection code. They are slower than
// simulated trials, so they get fewer seeds.
func onWire(plans ...string) (trials []Trial) {
	for _, p := range plans {
		trials = append(trials, Trial{Plan: p, Wire: true, Seeds: 40})
	}
	return trials
}

// Catalog returns all mutants.
func Catalog() []Mutant {
	return slices.Concat(
		quorumMutants, tokenMutants, validityMutants, optionsMutants, retryForMutants, contentionMutants,
		retryMutants, graceMutants, queueMutants, extensionMutants, keepAliveMutants, repairMutants,
		trackingMutants, lossMutants, releaseMutants, cleanupMutants, healthMutants, connectionMutants,
		pipelineMutants, fenceMutants, shutdownMutants, restartGuardMutants, lossGuardMutants,
		transferMutants, lockSetMutants, jobMutants, clusterMutants, failoverMutants, harnessMutants,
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
