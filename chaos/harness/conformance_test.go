package harness_test

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/scenarios"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/testkit/race"
)

// A wrongLock is a mistake, with the rule that it breaks and the scenario that exposes it.
type wrongLock struct {
	mistake  mistake
	rule     rules.Rule
	scenario string
	evidence string // a pattern for the rule's row
}

var wrongLocks = []wrongLock{
	{mistake: smallQuorum, rule: rules.Majority, scenario: "split-brain", evidence: `succeeded, although only 2 of 5 nodes agreed`},
	{mistake: majorityOfAnswers, rule: rules.Majority, scenario: "split-brain", evidence: `only [12] of 5 nodes agreed .*did not reach`},
	{mistake: largeQuorum, rule: rules.Minority, scenario: "two-down", evidence: `a majority of the 5 nodes, but its attempt failed`},
	{mistake: sequential, rule: rules.Minority, scenario: "minority-down", evidence: `attempt went on for .* not wait for a faulty node`},
	{mistake: noElapsedInAcquire, rule: rules.Validity, scenario: "slow-replies", evidence: `^After its Acquire.* rate of 1\.01\..* already elapsed.* after 0 of \d+ extensions`},
	{mistake: noElapsedInExtend, rule: rules.Validity, scenario: "slow-replies", evidence: `^After its Extend.* rate of 1\.01\..* already elapsed.* after 0 of \d+ acquisitions`},
	{mistake: noDrift, rule: rules.Validity, scenario: "slow-replies", evidence: `rate of 1\.01\..* too little for clock drift`},
	{mistake: noRollback, rule: rules.Rollback, scenario: "lost-replies", evidence: `in an Acquire that failed.* no further command with that value to any node`},
	{mistake: rollbackWhereAnswered, rule: rules.Rollback, scenario: "lost-replies", evidence: `in an Acquire that failed; the replies to that command were lost`},
	{mistake: plainDelete, rule: rules.Ownership, scenario: "crashed-holder", evidence: `DEL.* deleted client-\d's key|deleted client-\d's key with DEL`},
	{mistake: overwritingExtension, rule: rules.Ownership, scenario: "crashed-holder", evidence: `Extend succeeded after its lock had expired.* sent SET`},
	{mistake: extendAlwaysSucceeds, rule: rules.Ownership, scenario: "crashed-holder", evidence: `Extend succeeded after its lock had expired`},
	{mistake: noTTL, rule: rules.Expiry, scenario: "crashed-holder", evidence: `"job-1" stayed on nodes [^,]*, and has no TTL`},
	{mistake: separateExpiry, rule: rules.Expiry, scenario: "crashed-holder", evidence: `with SETNX, and set its TTL in a separate PEXPIRE`},
	{mistake: extendsBySeconds, rule: rules.Expiry, scenario: "crashed-holder", evidence: `\(GET, EXPIRE\).* outlasts the scenario's TTL of 2 s`},
	{mistake: quorumOfReachable, rule: rules.Majority, scenario: "restarted-client", evidence: `only 2 of 5 nodes agreed .*did not reach nodes 3-5`},
	{mistake: roundsDownInAcquire, rule: rules.Validity, scenario: "fractional-ttl", evidence: `Acquire rounded the TTL of 6,900 ms down to 6 s`},
	{mistake: roundsDownInExtend, rule: rules.Validity, scenario: "fractional-ttl", evidence: `Extend rounded the TTL of 6,900 ms down to 6 s`},
	{mistake: renewsAfterFailure, rule: rules.Validity, scenario: "crashed-holder", evidence: `Extend failed, but .* new validity`},
	{mistake: sharedToken, rule: rules.Ownership, scenario: "crashed-holder", evidence: `with the same value: "SET job-1 locked`},
}

// correctVariants maps each variant to the scenario that could mistake it for a wrong lock.
var correctVariants = map[variant]string{
	oneConnection:      "lost-replies",
	scriptedExpiry:     "crashed-holder",
	needsQuorumToStart: "restarted-client",
	roundsUp:           "fractional-ttl",
	padsKeys:           "slow-replies",
}

func runOf(r *harness.Result) rules.Run {
	return rules.Run{Scenario: r.History.Plan, Checks: r.Checks, History: r.History}
}

// brokenRules returns the rows of the rules that failed.
func brokenRules(runs []rules.Run) []rules.Row {
	return slices.DeleteFunc(rules.Judge(runs), func(r rules.Row) bool { return r.Status != check.Failed })
}

// assertBlamed checks that the runs fail the lock's rule and no other rule.
func (w wrongLock) assertBlamed(t *testing.T, runs []rules.Run) {
	t.Helper()
	broken := brokenRules(runs)
	if assert.Len(t, broken, 1, "%+v", rules.Judge(runs)) {
		assert.Equal(t, w.rule, broken[0].Rule)
		assert.Regexp(t, w.evidence, broken[0].Detail)
	}
}

// assertTestedAndPassed checks that a run has passed, and has not left a rule untested.
func assertTestedAndPassed(t *testing.T, r *harness.Result) {
	t.Helper()
	assert.Equal(t, harness.Pass, r.Verdict, "%s: %s", r.History.Plan, r.Reason)
	for _, o := range r.Checks {
		assert.NotContains(t, o.Name, "rule: ", "%s: %s", r.History.Plan, o.Detail)
	}
}

// skipLongSimulation skips a test that .ci/soak runs, without -short and the race detector.
func skipLongSimulation(t *testing.T) {
	if testing.Short() || race.Enabled {
		t.Skip("a long simulation")
	}
}

func TestEachWrongLockFailsItsRuleAndNoOther(t *testing.T) {
	skipLongSimulation(t)
	for _, w := range wrongLocks {
		t.Run(string(w.mistake), func(t *testing.T) {
			lock := textbook{mistake: w.mistake, nodeTimeout: 50 * ms, simulated: true}
			r := simulate(t, harness.Config{Scenario: shipped(t, w.scenario), Driver: lock.driver, Seed: 1})
			assert.Equal(t, harness.Fail, r.Verdict, r.Reason)
			assert.NotNil(t, r.Summary.Explanation)
			w.assertBlamed(t, []rules.Run{runOf(r)})
		})
	}
}

// With a timeout that outlasts the fault, each client makes only one call during that fault. The
// scenario must still catch an attempt on a free lock.
func TestAMissingRollbackFailsEvenWithALongNodeTimeout(t *testing.T) {
	skipLongSimulation(t)
	lock := textbook{mistake: noRollback, nodeTimeout: 500 * ms, simulated: true}
	for seed := uint64(1); seed <= 4; seed++ {
		r := simulate(t, harness.Config{Scenario: shipped(t, "lost-replies"), Driver: lock.driver, Seed: seed})
		assert.Equal(t, harness.Fail, r.Verdict, "seed %d: %s", seed, r.Reason)
	}
}

// Such a lock never calls a node after its lock has expired, so only a late request exposes it.
func TestAnOverwritingExtensionFailsEvenIfTheLockChecksItsValidityFirst(t *testing.T) {
	lock := textbook{mistake: overwritingExtension, variant: checksValidity, nodeTimeout: 50 * ms, simulated: true}
	r := simulate(t, harness.Config{Scenario: shipped(t, "late-requests"), Driver: lock.driver, Seed: 1})
	wrongLock{rule: rules.Ownership, evidence: `sent SET before this hold began\. It arrived 1\.4 s later, and overwrote`}.assertBlamed(t, []rules.Run{runOf(r)})
}

func TestALockThatDropsTheNodesThatWereDownAtItsStartIsToldSo(t *testing.T) {
	lock := textbook{mistake: dropsUnreachable, nodeTimeout: 50 * ms, simulated: true}
	r := simulate(t, harness.Config{Scenario: shipped(t, "restarted-client"), Driver: lock.driver, Seed: 1})
	assert.Equal(t, harness.Inconclusive, r.Verdict, r.Reason)
	require.NotNil(t, r.Summary.Explanation)
	assert.Contains(t, r.Summary.Explanation.Text, "client-1 no longer asked nodes 3-5, which had no fault")
}

func TestTheCorrectLockPassesEveryRule(t *testing.T) {
	skipLongSimulation(t)
	lock := textbook{mistake: noMistake, nodeTimeout: 500 * ms, simulated: true}
	var runs []rules.Run
	for _, name := range scenarios.Conformance() {
		r := simulate(t, harness.Config{Scenario: shipped(t, name), Driver: lock.driver, Seed: 1})
		assert.Equal(t, harness.Pass, r.Verdict, "%s: %s", name, r.Reason)
		runs = append(runs, runOf(r))
	}

	rows := rules.Judge(runs)
	require.Len(t, rows, 6)
	for _, row := range rows {
		assert.Equal(t, check.Passed, row.Status, "%+v", row)
	}
}

func TestUnusualCorrectLocksPass(t *testing.T) {
	skipLongSimulation(t)
	for v, scenario := range correctVariants {
		t.Run(string(v), func(t *testing.T) {
			lock := textbook{variant: v, nodeTimeout: 50 * ms, simulated: true}
			r := simulate(t, harness.Config{Scenario: shipped(t, scenario), Driver: lock.driver, Seed: 1})
			assertTestedAndPassed(t, r)
		})
	}
}

func TestARollbackThatNeededALostReplyIsNoFailure(t *testing.T) {
	skipLongSimulation(t)
	lock := textbook{variant: uncachedDelete, nodeTimeout: 50 * ms, simulated: true}
	r := simulate(t, harness.Config{Scenario: shipped(t, "lost-replies"), Driver: lock.driver, Seed: 1})
	assert.Equal(t, harness.Inconclusive, r.Verdict)
	assert.Contains(t, r.Reason, "a fault dropped a reply that the lock needed")
	assert.Contains(t, r.Summary.Explanation.Text, "NOSCRIPT")
}

// A trial is a lock's real-time runs with one seed.
type trial struct {
	lock    textbook
	wrong   *wrongLock // nil for a correct lock
	seed    uint64
	results []*harness.Result
}

func (tr *trial) String() string {
	return fmt.Sprintf("%s, timeout %v, seed %d", cmp.Or(string(tr.lock.variant), string(tr.lock.mistake)), tr.lock.nodeTimeout, tr.seed)
}

func (tr *trial) scenarios() []string {
	switch {
	case tr.wrong != nil:
		return []string{tr.wrong.scenario}
	case tr.lock.variant != usual:
		return []string{correctVariants[tr.lock.variant]}
	}
	return scenarios.Conformance()
}

func TestSoakWrongLocksFailTheirRulesAndTheCorrectLockPasses(t *testing.T) {
	soak.Only(t)
	var trials []*trial
	for seed := uint64(1); seed <= 3; seed++ {
		for _, timeout := range []time.Duration{50 * ms, 500 * ms} {
			trials = append(trials, &trial{lock: textbook{mistake: noMistake, nodeTimeout: timeout}, seed: seed})
			for v := range correctVariants {
				trials = append(trials, &trial{lock: textbook{variant: v, nodeTimeout: timeout}, seed: seed})
			}
			for _, w := range wrongLocks {
				trials = append(trials, &trial{lock: textbook{mistake: w.mistake, nodeTimeout: timeout}, wrong: &w, seed: seed})
			}
		}
	}

	// A run mostly waits, so several can share a small machine.
	const concurrentRuns = 6
	var g errgroup.Group
	g.SetLimit(concurrentRuns)
	for _, tr := range trials {
		tr.results = make([]*harness.Result, len(tr.scenarios()))
		for i, name := range tr.scenarios() {
			config := harness.Config{Scenario: shipped(t, name), Driver: tr.lock.driver, Seed: tr.seed}
			config.Report = filepath.Join(t.ArtifactDir(), tr.String(), name)
			g.Go(func() (err error) {
				tr.results[i], err = harness.Run(t.Context(), config)
				return err
			})
		}
	}
	require.NoError(t, g.Wait())

	for _, tr := range trials {
		t.Run(tr.String(), tr.check)
	}
}

func (tr *trial) check(t *testing.T) {
	var runs []rules.Run
	for _, r := range tr.results {
		runs = append(runs, runOf(r))
		switch {
		case r.Verdict == harness.Inconclusive && strings.HasPrefix(r.Reason, "the machine stalled"):
			soak.Inconclusive(t, r.Reason)
			t.SkipNow()
		case tr.wrong == nil:
			assertTestedAndPassed(t, r)
		default:
			assert.Equal(t, harness.Fail, r.Verdict, "%s: %s", r.History.Plan, r.Reason)
		}
	}

	if tr.wrong != nil {
		tr.wrong.assertBlamed(t, runs)
	}
}
