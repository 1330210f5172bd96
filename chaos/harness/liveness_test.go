package harness_test

import (
	"fmt"
	"html"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// eachNodeDown is a small version of minority-down. The limit for a wait is 400 ms, and a fault
// must last 560 ms.
func eachNodeDown() harness.Scenario {
	s := short(
		harness.Fault{Name: "pause", At: 100 * ms, For: 600 * ms, Nodes: "1"},
		harness.Fault{Name: "kill", At: 800 * ms, For: 600 * ms, Nodes: "2"},
		harness.Fault{Name: "pause", At: 1500 * ms, For: 600 * ms, Nodes: "3"},
	)
	s.Require, s.Duration = "grants", 2200*ms
	return s
}

// needsAllNodes has some latency, so that its failing calls do not take much CPU.
var needsAllNodes = flaws{quorum: 3, latency: 3 * ms}

// required returns the result of the scenario's only required check.
func required(t *testing.T, r *harness.Result) check.Outcome {
	t.Helper()
	require.GreaterOrEqual(t, len(r.Checks), 7)
	for _, later := range r.Checks[7:] {
		require.Regexp(t, `^rule: `, later.Name)
	}
	return r.Checks[6]
}

func TestALockOnAMajorityIsAvailable(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: eachNodeDown(), Driver: flaws{}.driver})
	assert.Equal(t, "no violation", r.Reason)
	assert.Equal(t, "availability", required(t, r).Name)
	assert.Equal(t, check.Passed, required(t, r).Status)
}

func TestALockOnOneNodeIsUnavailableAndTheReportSaysWhy(t *testing.T) {
	for skipped, fault := range []string{"pause", "kill", "pause"} {
		node := skipped + 1
		t.Run(strconv.Itoa(node), func(t *testing.T) {
			folder := t.TempDir()
			r := simulate(t, harness.Config{Scenario: eachNodeDown(), Driver: flaws{nodes: 1, skipsNodes: skipped}.driver, Report: folder})
			assert.Equal(t, harness.Fail, r.Verdict)
			assert.Regexp(t, fmt.Sprintf(`^availability: nobody got the lock for \d+ ms during the %s of node %d$`, fault, node), r.Reason)

			page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
			require.NoError(t, err)
			text := html.UnescapeString(string(page))
			assert.Contains(t, text, r.Reason)
			assert.Regexp(t, `the clients made \d+ acquire calls: \d+ reported the lock as held`, text)
			assert.Contains(t, text, "The limit is 400 ms")
			assert.Contains(t, text, fmt.Sprintf("The lock used only node %d. To be highly available, it must ask all 3 nodes", node))
		})
	}
}

func TestAFailureBlamesTheNodeThatTheLockUses(t *testing.T) {
	s := short(harness.Fault{Name: "kill", At: 100 * ms, For: 600 * ms, Nodes: "1,2"})
	s.Require, s.Nodes, s.Duration = "grants", 5, 800*ms
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{nodes: 1, skipsNodes: 1}.driver})
	assert.Equal(t, harness.Fail, r.Verdict)
	assert.Contains(t, r.Reason, "during the kill of node 2")
}

func TestALockThatNeedsEveryNodeIsUnavailable(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: eachNodeDown(), Driver: needsAllNodes.driver})
	assert.Equal(t, harness.Fail, r.Verdict)
	assert.Contains(t, required(t, r).Detail, "the pause of node 1", "the first of three failures")
	assert.Contains(t, r.Summary.Explanation.Text, "set its key on nodes 2 and 3, a majority of the 3 nodes, but its attempt failed")
	assert.NotContains(t, r.Summary.Explanation.Text, "shorten", "the attempts were quick")
}

func TestAvailabilityIsInconclusiveWithoutALongFaultOfAMinority(t *testing.T) {
	long := harness.Fault{Name: "kill", At: 100 * ms, For: 600 * ms, Nodes: "1"}
	for name, faults := range map[string][]harness.Fault{
		"a short fault":       {{Name: "kill", At: 100 * ms, For: 300 * ms, Nodes: "1"}},
		"a majority":          {{Name: "kill", At: 100 * ms, For: 600 * ms, Nodes: "1,2"}},
		"a brief majority":    {long, {Name: "kill", At: 400 * ms, For: 10 * ms, Nodes: "2"}},
		"one client's link":   {{Name: "reset", At: 100 * ms, For: 600 * ms, Nodes: "1", Clients: "1"}},
		"a fault of a client": {long, {Name: "crash-client", At: 400 * ms, Clients: "1"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := short(faults...)
			s.Require, s.Duration = "grants", time.Second
			r := simulate(t, harness.Config{Scenario: s, Driver: needsAllNodes.driver})
			assert.Equal(t, harness.Inconclusive, r.Verdict)
			assert.Contains(t, r.Reason, "no fault of a minority lasted 560 ms")
		})
	}
}

func TestAPassNamesTheNodesThatHadNoLongFault(t *testing.T) {
	s := eachNodeDown()
	s.Faults, s.Duration = s.Faults[:1], 800*ms
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
	assert.Equal(t, "no violation; nodes whose failure was not tested: 2 and 3", r.Reason)
}

func TestARunWithoutRequirePointsToMinorityDownIfAFaultBlockedTheLock(t *testing.T) {
	s := short(harness.Fault{Name: "kill", At: 100 * ms, For: 600 * ms, Nodes: "1"})
	s.Duration = time.Second
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{nodes: 1}.driver})
	const hint = "no grant during the kill of node 1; try scenario minority-down"
	assert.Equal(t, harness.Pass, r.Verdict)
	assert.Contains(t, r.Reason, hint)
	assert.Equal(t, hint, r.Summary.Pace)
	assert.Len(t, r.Checks, 6)

	r = simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
	assert.Equal(t, "no violation", r.Reason)
}

func TestABackoffOrALossGuardDoesNotPointToMinorityDown(t *testing.T) {
	resets := harness.Fault{Name: "reset", At: time.Second, For: 50 * ms, Every: 200 * ms, Nodes: "2"}
	kill := harness.Fault{Name: "kill", At: time.Second, For: 2 * time.Second, Nodes: "2"}
	for _, s := range []harness.Scenario{
		{Nodes: 3, Duration: 4 * time.Second, Faults: []harness.Fault{resets}},
		{Nodes: 3, Duration: 4 * time.Second, Faults: []harness.Fault{kill}, Redlock: harness.RedlockOptions{LossGuard: 2 * time.Second}},
	} {
		r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil), Seed: 1})
		assert.Equal(t, "no violation", r.Reason)
	}
}

func TestALockThatTakesSixSecondsToStartNeverFails(t *testing.T) {
	for _, name := range []string{"minority-down", "short-resets"} {
		for seed := range uint64(4) {
			s := shipped(t, name).WithTTL(2 * time.Second)
			r := simulate(t, harness.Config{Scenario: s, Driver: flaws{slowStart: 6 * time.Second}.driver, Seed: seed})
			assert.Equal(t, harness.Inconclusive, r.Verdict, "%s: %s", name, r.Reason)
			assert.Contains(t, r.Reason, "raise the TTL to 36s", name)
		}
	}
}

// Each attempt waits for the hung node twice, and keeps its keys during the first wait. The clients start
// one after another, so that each finds one node free and the other taken. Only random pauses of the harness,
// which makes the retries, can end that pattern.
func TestTheHarnessDoesNotRetryACorrectLockIntoALivelock(t *testing.T) {
	s := harness.Scenario{Nodes: 3, Require: "grants", MinGrants: 2, Duration: 16 * time.Second, Faults: []harness.Fault{
		{Name: "pause", For: 15 * time.Second, Nodes: "1"},
		{Name: "reset", For: 200 * ms, Nodes: "3", Clients: "1"},
		{Name: "pause-client", For: 333 * ms, Clients: "2"},
		{Name: "pause-client", For: 667 * ms, Clients: "3"},
	}}
	lock := textbook{mistake: noMistake, nodeTimeout: 500 * ms, simulated: true}
	for seed := range uint64(4) {
		o := required(t, simulate(t, harness.Config{Scenario: s, Driver: lock.driver, Seed: seed}))
		assert.Equal(t, check.Passed, o.Status, "seed %d: %s", seed, o.Detail)
	}
}

func TestAHolderMustSurviveAFailedExtension(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: shipped(t, "short-resets"), Driver: flaws{}.driver})
	assert.Equal(t, "no violation", r.Reason)
	assert.Equal(t, "retention", required(t, r).Name)
	assert.Equal(t, check.Passed, required(t, r).Status)

	r = simulate(t, harness.Config{Scenario: shipped(t, "short-resets"), Driver: flaws{givesUpAtError: true}.driver})
	assert.Equal(t, harness.Fail, r.Verdict)
	assert.Regexp(t, `^retention: client-\d lost the lock at `, r.Reason)
	assert.Regexp(t, `Its last Extend failed with "not extended".* reset on node 1\. .* so that it can be retried`, r.Summary.Explanation.Text)
}

// A holder that retried only at its next write would make two attempts.
func TestTheHarnessRetriesAFailedExtensionOftenIfItRequiresHolds(t *testing.T) {
	s := short()
	s.Require, s.Hold, s.Duration = "holds", plan.Span{Min: 150 * ms, Max: 150 * ms}, time.Second
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{failedExtends: 4}.driver})
	assert.Equal(t, harness.Pass, r.Verdict, r.Reason)
}

func TestRetentionIsInconclusiveIfNoFaultThreatenedAHolder(t *testing.T) {
	for _, fault := range []harness.Fault{{Name: "reset", For: 100 * ms, Nodes: "all"}, {Name: "crash-client"}} {
		s := short(fault)
		s.Require = "holds"
		r := simulate(t, harness.Config{Scenario: s, Driver: flaws{latency: ms}.driver})
		assert.Equal(t, harness.Inconclusive, r.Verdict, fault.Name)
		assert.Contains(t, required(t, r).Detail, "no hold overlapped a fault", fault.Name)
	}
}

func TestTheReportExplainsALossRatherThanAnExpectedViolation(t *testing.T) {
	s := short(harness.Fault{Name: "pause-client", At: 50 * ms, For: 300 * ms})
	s.Require, s.Expect = "holds", "violation"
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
	assert.Equal(t, harness.Fail, r.Verdict)
	assert.Contains(t, r.Summary.Explanation.Text, "lost the lock")
}

func TestAScenarioCanRequireBoth(t *testing.T) {
	s := eachNodeDown()
	s.Require = "Holds, grants"
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
	assert.Equal(t, "no violation", r.Reason)
	require.Len(t, r.Checks, 8)
	assert.Equal(t, []string{"availability", "retention"}, []string{r.Checks[6].Name, r.Checks[7].Name})
}

func TestOurClientIsAvailable(t *testing.T) {
	s := shipped(t, "minority-down")
	s.Hold = plan.Span{Min: time.Second, Max: time.Second} // fewer commands, to save CPU
	o := required(t, simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil)}))
	assert.Equal(t, check.Passed, o.Status, o.Detail)
}

func TestOurClientRetainsItsLock(t *testing.T) {
	o := required(t, simulate(t, harness.Config{Scenario: shipped(t, "short-resets"), Driver: harness.Redlock(nil)}))
	assert.Equal(t, check.Passed, o.Status, o.Detail)
}

func TestOnTheUsersServersMinorityDownHasNetworkFaults(t *testing.T) {
	s := shipped(t, "minority-down")
	config := harness.Config{Scenario: s, Backend: "urls", Servers: []string{"redis://127.0.0.1:1", "redis://127.0.0.1:2", "redis://127.0.0.1:3"}}
	_, p, err := harness.Resolve(config) // contacts no server
	require.NoError(t, err)
	assert.Equal(t, []string{plan.Partition, plan.Reset}, p.Faults())
	assert.Equal(t, plan.Pause, s.Faults[0].Name, "the caller's scenario is unchanged")

	config.Scenario.Require = ""
	_, _, err = harness.Resolve(config)
	assert.ErrorContains(t, err, "not possible on this backend")
}
