package model

import (
	"cmp"
	"flag"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

var (
	modelFirstSeed = flag.Uint64("model.seed", 1, "first seed of TestModel")
	modelSeeds     = flag.Uint64("model.seeds", 0, "number of seeds that TestModel runs; 0 selects the default")
	modelKeepGoing = flag.Bool("model.all", false, "run the remaining seeds after a failure")
)

const modelDefaultSeeds = 128

// modelFeatures lists what a full run has to exercise. A feature that occurs fewer than
// modelFeatureFloor times fails the test, because its checks would prove little.
var modelFeatures = []string{
	"TryAcquire", "Acquire", "Do", "TryDo", "polling",
	"local handoff", "queue grant", "fencing token", "second fencing round",
	"ErrHeld", "ErrNoQuorum", "ErrClosed", "cancellation", "request", "held throughout", "outage at a limit",
	"longer extension", "shorter extension", "failed extension", "keep-alive", "MaxHold reached", "MaxCount reached",
	"repair", "expiry", "late release", "clean release", "MinHold",
	"pause", "pause in handoff", "node fault", "Close", "Shutdown", "LeftError", "release by Shutdown",
	"skip", "stale key", "loss proved by extension", "loss proved by release", "loss proved by Do",
	"extension after a fault", "keep-alive after a fault", "MinHold after a fault",
	"extension after a pause", "keep-alive after a pause", "MinHold after a pause",
}

// modelGuardedFeatures is like modelFeatures, for the runs with both guards.
var modelGuardedFeatures = []string{
	"delay", "flush under a holder", "node restart under a holder", "local handoff", "queue grant", "fencing token",
	"extension after a fault", "keep-alive after a fault", "MinHold after a fault",
}

// modelSimultaneousFeatures is like modelFeatures, for the simultaneous starts.
var modelSimultaneousFeatures = []string{"refused holder", "repair", "node fault", "skip", "queue grant", "fencing token"}

// modelEmptyRestartFeatures is like modelFeatures, for the restarts without data.
var modelEmptyRestartFeatures = []string{"repair after a restart", "loss after a restart", "loading after a restart", "grace"}

// modelDeletionFeatures is like modelFeatures, for the deletions under a holder.
var modelDeletionFeatures = []string{
	"reported loss of a minority", "reported loss of a quorum", "loss just after a repair",
	"rival found by extension", "rival found by release", "rival found by Do",
}

const modelFeatureFloor = 5

// TestModel runs random combinations of the public API's features in simulated time, and
// checks every result against a model of the documented guarantees.
func TestModel(t *testing.T) { runModel(t, newModelScenario, modelFeatures) }

// TestModelWithBothGuards is like TestModel, but any number of nodes may restart, and one node is
// flushed per guard window.
func TestModelWithBothGuards(t *testing.T) { runModel(t, newGuardedScenario, modelGuardedFeatures) }

// TestModelWithSimultaneousStarts is like TestModel, but all callers start together, and a minority of
// the nodes fails during the winner's job.
func TestModelWithSimultaneousStarts(t *testing.T) {
	runModel(t, newSimultaneousScenario, modelSimultaneousFeatures)
}

// TestModelWithEmptyRestarts is like TestModelWithSimultaneousStarts, but all nodes restart without their
// data during the job, one after another or at once.
func TestModelWithEmptyRestarts(t *testing.T) {
	runModel(t, newEmptyRestartScenario, modelEmptyRestartFeatures)
}

// TestModelWithDeletions is like TestModel, but one node after another loses a holder's key long before its
// renewal, and rivals try the lock meanwhile.
func TestModelWithDeletions(t *testing.T) { runModel(t, newDeletionScenario, modelDeletionFeatures) }

func runModel(t *testing.T, newScenario func(seed uint64) modelScenario, wanted []string) {
	features := map[string]int{}
	completed := 0
	seeds := cmp.Or(*modelSeeds, uint64(sampling.Size(modelDefaultSeeds, modelDefaultSeeds/3)/sampling.Stride()))
	for seed := *modelFirstSeed; seed < *modelFirstSeed+seeds && (*modelKeepGoing || !t.Failed()); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newModelWorld(newScenario(seed))
				w.run()
				w.log.report(t, w.scenario, w.nodes, features)
				completed++
			})
		})
	}
	if completed < modelDefaultSeeds {
		return
	}

	t.Logf("features: %v", features)
	for _, feature := range wanted {
		if features[feature] < modelFeatureFloor {
			t.Errorf("%q occurred %d times, want at least %d", feature, features[feature], modelFeatureFloor)
		}
	}
}
