package harness_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/scenarios"
)

const ms = time.Millisecond

// short returns a scenario that needs few commands.
func short(faults ...harness.Fault) harness.Scenario {
	return harness.Scenario{
		Nodes: 3, Clients: 2, TTL: 100 * ms, Hold: plan.Span{Min: 40 * ms, Max: 60 * ms},
		Duration: 400 * ms, Recovery: 300 * ms, Faults: faults,
	}
}

func simulate(t *testing.T, config harness.Config) (result *harness.Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var err error
		result, err = harness.Simulate(t.Context(), config)
		require.NoError(t, err)
	})
	return result
}

// statuses lists the status of each check.
func statuses(r *harness.Result) (all []check.Status) {
	for _, c := range r.Checks {
		all = append(all, c.Status)
	}
	return all
}

func TestACorrectLockPassesTheChecksThatApply(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: short(harness.Fault{Name: "kill", At: 100 * ms, For: 100 * ms}), Driver: flaws{}.driver})
	assert.Equal(t, harness.Pass, r.Verdict, r.Reason)
	assert.Equal(t, []check.Status{check.Passed, check.Passed, check.Skipped, check.Passed, check.Passed, check.Passed}, statuses(r))
	assert.Equal(t, "fewer than two grants had a fencing token", r.Checks[2].Detail)
	assert.InDelta(t, 0.1, r.Summary.During.Seconds, 0.001)
}

func TestAPassSaysWhatWasNotTested(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: short(), Driver: flaws{nodes: 1}.driver})
	assert.Equal(t, "no violation; the scenario has no faults; the lock used only 1 of 3 nodes", r.Reason)

	s := short()
	s.Hold = plan.Span{Min: 150 * ms, Max: 150 * ms}
	r = simulate(t, harness.Config{Scenario: s, Driver: flaws{cannotExtend: true}.driver})
	assert.Equal(t, `no violation; every Extend failed, first with "gave up"; the scenario has no faults; no hold outlasted the TTL`, r.Reason)
}

func TestALockThatIsGivenUpInAFailedExtensionIsNoLongerHeld(t *testing.T) {
	s := short()
	s.Hold = plan.Span{Min: 80 * ms, Max: 80 * ms}
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{cannotExtend: true}.driver})
	assert.Equal(t, harness.Pass, r.Verdict, r.Reason)
}

func TestBrokenLocksFail(t *testing.T) {
	const twoHolders = "two clients held the lock"
	splitBrain := []harness.Fault{{Name: "partition", Nodes: "1", Clients: "1", For: 300 * ms}, {Name: "partition", Nodes: "2,3", Clients: "2", For: 300 * ms}}
	for _, test := range []struct {
		name   string
		flaws  flaws
		faults []harness.Fault
		reason string
	}{
		{"no NX", flaws{noNX: true}, nil, twoHolders},
		{"an unconditional delete", flaws{deletesAnyKey: true}, nil, twoHolders},
		{"a minority quorum", flaws{quorum: 1}, splitBrain, twoHolders},
		{"overstated validity", flaws{claimsTooMuch: 10 * ms}, nil, twoHolders},
		{"repeated fencing tokens", flaws{constantFences: true}, nil, "fencing tokens were out of order"},
		{"an extension that sends nothing", flaws{extendsLocally: true}, nil, twoHolders},
		{"an extension of any key", flaws{extendsAnyKey: true}, nil, twoHolders},
		{"no expiry", flaws{noExpiry: true}, nil, "expiry: no grant within 300 ms after the holder's validity ended"},
		{"no expiry after a crash", flaws{noExpiry: true}, []harness.Fault{{Name: "crash-client", At: 300 * ms}}, "recovery: no grant within 300 ms after the faults"},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := simulate(t, harness.Config{Scenario: short(test.faults...), Driver: test.flaws.driver})
			assert.Equal(t, harness.Fail, r.Verdict)
			assert.Equal(t, test.reason, r.Reason)
			assert.Equal(t, 1, r.Summary.Exit)
			if test.faults == nil && !test.flaws.constantFences {
				assert.Equal(t, check.Failed, r.Checks[5].Status, "the expiry check names the likely causes")
			}
		})
	}
}

func TestARunThatTestedTooLittleIsInconclusive(t *testing.T) {
	for _, test := range []struct {
		name   string
		flaws  flaws
		faults []harness.Fault
		reason string
	}{
		{"a lock that never grants", flaws{nodes: 1, quorum: 2}, nil, "too few grants (0, need 2)"},
		{"a lock that claims no validity", flaws{nodes: 1, claimsTooMuch: -time.Hour}, nil, "the lock was granted with no validity left"},
		{"a lock that claims almost no validity", flaws{claimsTooMuch: -97500 * time.Microsecond}, nil, "check the unit that the driver reports"},
		{"grants only after the faults", flaws{nodes: 1}, []harness.Fault{{Name: "partition", Nodes: "all"}}, "too few grants"},
		{"grants only before the faults", flaws{nodes: 1}, []harness.Fault{{Name: "partition", At: 250 * ms, Nodes: "all"}}, "too few grants"},
		{"a slow start that hides a bug", flaws{deletesAnyKey: true, slowStart: 60 * ms}, nil, "too slow to test a late release"},
		{"a slow release that hides a bug", flaws{deletesAnyKey: true, slowRelease: 60 * ms}, nil, "too slow to test a late release"},
		{"a fault on an unused node", flaws{nodes: 1}, []harness.Fault{{Name: "kill", Nodes: "3"}}, "too few verified kill faults (0, need 1); nodes not exercised"},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := simulate(t, harness.Config{Scenario: short(test.faults...), Driver: test.flaws.driver})
			assert.Equal(t, harness.Inconclusive, r.Verdict)
			assert.Contains(t, r.Reason, test.reason)
			assert.Equal(t, 3, r.Summary.Exit)
		})
	}
}

func TestTheVerdictSaysWhatHappenedAndWhichAssumptionIsBroken(t *testing.T) {
	oneStep := harness.Fault{Name: "clock-jump", At: 100 * ms, By: 3 * time.Second, Nodes: "1"}
	pause := harness.Fault{Name: "pause-client", At: 50 * ms, For: 300 * ms}
	for _, test := range []struct {
		fault   harness.Fault
		expect  string
		verdict harness.Verdict
		reason  string
	}{
		{oneStep, "", harness.Pass, "no violation, for this schedule only: the scenario breaks assumption A1 (clocks)"},
		{oneStep, "violation", harness.Fail, "the expected violation did not occur; the scenario breaks assumption A1 (clocks)"},
		{pause, "violation", harness.Pass, "as expected, an update was lost; the scenario breaks assumption A4 (holders)"},
	} {
		s := short(test.fault)
		s.Expect = test.expect
		r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
		assert.Equal(t, test.verdict, r.Verdict)
		assert.Equal(t, test.reason, r.Reason)
	}
}

func TestOurClientFailsOnlyTheShippedScenariosThatBreakAnAssumption(t *testing.T) {
	reasons := map[string]string{
		"clock-step":    "two clients held the lock; the scenario breaks assumption A1 (clocks)",
		"flush":         "two clients held the lock; the scenario breaks assumption A2 (memory)",
		"paused-holder": "an update was lost; the scenario breaks assumption A4 (holders)",

		"rolling-flush":         "no violation, for this schedule only: the scenario breaks assumption A2 (memory)",
		"rolling-restart-empty": "no violation, for this schedule only: the scenario breaks assumption A2 (memory)",
	}
	for _, name := range scenarios.Names() {
		t.Run(name, func(t *testing.T) {
			s, err := harness.Load(name)
			require.NoError(t, err)
			if s.Hold.Max < 600*ms {
				s.Hold = plan.Span{Min: 400 * ms, Max: 600 * ms} // fewer commands, to save CPU
			}
			r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil), Seed: 1})
			assert.Equal(t, cmp.Or(reasons[strings.TrimSuffix(name, "-spaced")], "no violation"), r.Reason)
			assert.Equal(t, check.Passed, r.Checks[4].Status, r.Checks[4].Detail)
		})
	}
}

func TestOnlyALockThatRepairsItsKeysSurvivesARollingLossOfData(t *testing.T) {
	for _, name := range []string{"rolling-flush", "rolling-restart-empty"} {
		t.Run(name, func(t *testing.T) {
			s := shipped(t, name)
			for seed := uint64(1); seed <= 2; seed++ {
				ours := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil), Seed: seed})
				assert.Equal(t, harness.Pass, ours.Verdict, ours.Reason)

				textbook := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver, Seed: seed})
				assert.Equal(t, "two clients held the lock; the scenario breaks assumption A2 (memory)", textbook.Reason)
			}
		})
	}
}

func TestTheLossGuardMasksTheSharedNodeAndStillGrantsLocks(t *testing.T) {
	for _, name := range []string{"clock-step-spaced", "flush-spaced"} {
		s, err := harness.Load(name)
		require.NoError(t, err)
		s.Redlock.LossGuard = 2 * time.Second
		r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil), Seed: 1})
		assert.Equal(t, "no violation", r.Reason, name)
		assert.GreaterOrEqual(t, r.History.Intervals().GrantsDuringFaults(), 3, name)
	}
}

func TestAScenarioConfiguresOurClient(t *testing.T) {
	s := short(harness.Fault{Name: "client-clock-jump", At: 100 * ms, By: time.Second}, harness.Fault{Name: "lose-fences", At: 200 * ms})
	s.Redlock.Fencing = true
	r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(&redlock.Options{NodeTimeout: 10 * ms})})
	assert.Equal(t, []check.Status{check.Passed, check.Passed, check.Passed, check.Passed, check.Passed, check.Passed}, statuses(r), r.Checks)
	assert.Positive(t, r.Summary.Counts.Lost, "the holder's clock was stepped past its deadline")
}

func TestAHoldLongerThanTheTTLIsExtended(t *testing.T) {
	s := short()
	s.Hold, s.Duration = plan.Span{Min: 250 * ms, Max: 250 * ms}, time.Second
	r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(&redlock.Options{NodeTimeout: 10 * ms})})
	assert.Equal(t, harness.Pass, r.Verdict, r.Reason)
	assert.Equal(t, 250*ms, r.History.Intervals().HoldIntervals[0].Length())
}

func TestANetworkFaultCanTargetTheHolder(t *testing.T) {
	s := short(harness.Fault{Name: "partition", At: 50 * ms, For: 150 * ms, Every: 300 * ms, Nodes: "all", Clients: "holder"})
	s.Hold, s.Duration = plan.Span{Min: 250 * ms, Max: 250 * ms}, time.Second
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
	require.Equal(t, harness.Pass, r.Verdict, r.Reason)
	run := r.History.Intervals()
	require.Len(t, run.Faults, 9)
	for _, fault := range run.Faults {
		i := slices.IndexFunc(run.HoldIntervals, func(b history.HoldInterval) bool { return b.From <= fault.From && fault.From < b.To })
		require.GreaterOrEqual(t, i, 0)
		assert.Equal(t, run.HoldIntervals[i].Client, fault.Client)
		assert.Less(t, run.HoldIntervals[i].To, fault.To, "the holder could not extend its lock")
	}
}

func TestTheDefaultDurationOutlastsTheLockOfACrashedHolder(t *testing.T) {
	s := harness.Scenario{Nodes: 1, Clients: 2, TTL: 30 * time.Second, Faults: []harness.Fault{{Name: "crash-client", At: 2 * time.Second}}}
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
	assert.Equal(t, harness.Pass, r.Verdict, r.Reason)
}

func TestAUsersCheckCanFailOrBeSkipped(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: short(), Driver: flaws{nodes: 1}.driver, Checks: []harness.Check{
		{Name: "passes", Run: func(*history.History) error { return nil }},
		{Name: "skips", Run: func(*history.History) error { return fmt.Errorf("%w: no faults", harness.ErrSkipped) }},
		{Name: "one node", Run: func(h *history.History) error { return fmt.Errorf("there are %d", h.Nodes) }},
	}})
	assert.Equal(t, []check.Status{check.Passed, check.Skipped, check.Failed}, statuses(r)[6:])
	assert.Equal(t, harness.Fail, r.Verdict)
	assert.Equal(t, "one node: there are 3", r.Reason)
}

// A stuckLocker blocks in TryAcquire until unblocked is closed, whatever its context does.
type stuckLocker struct{ unblocked chan struct{} }

func (stuckLocker) Close() error { return nil }

func (l stuckLocker) TryAcquire(context.Context, string, time.Duration) (driver.Lock, error) {
	<-l.unblocked
	return nil, errors.New("too late")
}

func TestADriverThatHangsEndsTheRunWithAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		locker := stuckLocker{make(chan struct{})}
		defer close(locker.unblocked)
		stuck := func(context.Context, []driver.Node) (driver.Locker, error) { return locker, nil }
		_, err := harness.Simulate(t.Context(), harness.Config{Scenario: short(), Driver: stuck})
		assert.ErrorContains(t, err, "a call to the driver has not returned")
	})
}

// synctest.Test also fails this test if the run leaks a goroutine.
func TestAnInterruptedRunStopsAtOnceDuringItsFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := short(harness.Fault{Name: "pause", At: 10 * ms}, harness.Fault{Name: "pause-client", At: 10 * ms})
		s.Duration = time.Hour
		ctx, cancel := context.WithTimeout(t.Context(), 200*ms)
		defer cancel()
		start := time.Now()
		_, err := harness.Simulate(ctx, harness.Config{Scenario: s, Driver: flaws{}.driver})
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.Less(t, time.Since(start), time.Second)
	})
}
