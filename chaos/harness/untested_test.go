package harness_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// judgeRule runs the scenarios of a rule, and returns the rule's row.
func judgeRule(t *testing.T, rule rules.Rule, d driver.Driver) rules.Row {
	t.Helper()
	var runs []rules.Run
	for _, name := range rule.Scenarios() {
		runs = append(runs, runOf(simulate(t, harness.Config{Scenario: shipped(t, name), Driver: d, Seed: 1})))
	}

	rows := rules.Judge(runs)
	return rows[slices.IndexFunc(rows, func(r rules.Row) bool { return r.Rule == rule })]
}

// Without its habit, each of these locks is one of the wrongLocks.
func TestARuleIsNotTestedIfAHabitOfTheLockHidesItsMistake(t *testing.T) {
	skipLongSimulation(t)
	for _, test := range []struct {
		habit   habit
		mistake mistake
		rule    rules.Rule
		advice  string
	}{
		{habit: keepsFirstValidity, mistake: extendAlwaysSucceeds, rule: rules.Ownership, advice: "make Remaining count from the last successful Extend"},
		{habit: keepsFirstValidity, mistake: extendAlwaysSucceeds, rule: rules.Majority, advice: "make Remaining count from the last successful Extend"},
		{habit: failsAtError, mistake: smallQuorum, rule: rules.Majority, advice: "first make the lock pass two-down"},
		{habit: givesUpAtFailure, mistake: roundsDownInAcquire, rule: rules.Validity, advice: "a lock that has no method Extend"},
		{habit: retriesWithToken, mistake: noRollback, rule: rules.Rollback, advice: "turn off retries"},
		{habit: pingsFirst, mistake: noRollback, rule: rules.Rollback, advice: "pings before an attempt"},
		{habit: hasOwnTTL, mistake: noRollback, rule: rules.Rollback, advice: "use the TTL that the harness passes"},
	} {
		t.Run(string(test.habit)+": "+string(test.rule), func(t *testing.T) {
			lock := textbook{mistake: test.mistake, habit: test.habit, nodeTimeout: 50 * ms, simulated: true}
			row := judgeRule(t, test.rule, lock.driver)
			assert.Equal(t, check.Skipped, row.Status, row.Detail)
			assert.Contains(t, row.Detail, test.advice)
		})
	}
}

func TestAMinorityIsNotTestedIfTheLockIgnoresSomeNodes(t *testing.T) {
	skipLongSimulation(t)
	lock := textbook{habit: usesThreeNodes, nodeTimeout: 50 * ms, simulated: true}
	row := judgeRule(t, rules.Minority, lock.driver)
	assert.Equal(t, check.Skipped, row.Status)
	assert.Equal(t, "the lock used only 3 of 5 nodes", row.Detail)
}

// A user of harness.Test sees no table of the rules.
func TestThePassOfOneScenarioSaysThatItsRuleWasNotTested(t *testing.T) {
	lock := textbook{mistake: extendAlwaysSucceeds, habit: keepsFirstValidity, nodeTimeout: 50 * ms, simulated: true}
	r := simulate(t, harness.Config{Scenario: shipped(t, "late-requests"), Driver: lock.driver, Seed: 1})
	assert.Equal(t, harness.Pass, r.Verdict)
	assert.Contains(t, r.Reason, "no violation; no successful extension raised the validity")

	last := r.Summary.Checks[len(r.Summary.Checks)-1]
	assert.Equal(t, rules.Ownership.CheckName(), last.Name)
	assert.Equal(t, check.Skipped, last.Status)
}

// A wrappedLocker changes the result of each attempt.
type wrappedLocker struct {
	driver.Locker
	acquire func(attempt func() (driver.Lock, error)) (driver.Lock, error)
}

func (l wrappedLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	return l.acquire(func() (driver.Lock, error) { return l.Locker.TryAcquire(ctx, name, ttl) })
}

// A coarseLock reports its validity in whole seconds. The end of that validity thus moves without an extension.
type coarseLock struct{ *textbookLock }

func (l coarseLock) Remaining() time.Duration {
	return l.textbookLock.Remaining().Truncate(time.Second)
}

// coarseDriver is like driver, but its locks report whole seconds.
func (t textbook) coarseDriver(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
	l, err := t.driver(ctx, nodes)
	return wrappedLocker{Locker: l, acquire: func(attempt func() (driver.Lock, error)) (driver.Lock, error) {
		held, err := attempt()
		if err != nil {
			return nil, err
		}
		return coarseLock{held.(*textbookLock)}, nil
	}}, err
}

func TestTheValidityIsNotTestedIfTheLockReportsWholeSeconds(t *testing.T) {
	lock := textbook{mistake: noElapsedInAcquire, nodeTimeout: 50 * ms, simulated: true}
	row := judgeRule(t, rules.Validity, lock.coarseDriver)
	assert.Equal(t, check.Skipped, row.Status, row.Detail)
	assert.Contains(t, row.Detail, "report it in milliseconds")
}

func TestAValidityInWholeSecondsDoesNotLookExtended(t *testing.T) {
	for h, want := range map[habit]string{"": "^no violation$", keepsFirstValidity: "no successful extension raised the validity"} {
		lock := textbook{habit: h, nodeTimeout: 50 * ms, simulated: true}
		r := simulate(t, harness.Config{Scenario: shipped(t, "late-requests"), Driver: lock.coarseDriver, Seed: 1})
		assert.Regexp(t, want, r.Reason)
	}
}

func TestOneFailedAttemptDoesNotHideALateDelete(t *testing.T) {
	lock := flaws{deletesAnyKey: true}
	failsAfterAHold := func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
		l, err := lock.driver(ctx, nodes)
		wasGranted := false
		return wrappedLocker{Locker: l, acquire: func(attempt func() (driver.Lock, error)) (driver.Lock, error) {
			if wasGranted {
				wasGranted = false
				return nil, errors.New("timeout")
			}
			held, err := attempt()
			wasGranted = err == nil
			return held, err
		}}, err
	}

	r := simulate(t, harness.Config{Scenario: short(), Driver: failsAfterAHold, Seed: 1})
	assert.Equal(t, harness.Fail, r.Verdict, r.Reason)
}
