package harness_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

func requiringValidity(faults ...harness.Fault) harness.Scenario {
	s := short(faults...)
	s.Require = "validity"
	return s
}

// The lock allows 2% for drift.
func TestTheScenariosClockRateSetsTheAllowance(t *testing.T) {
	lock := flaws{latency: time.Microsecond}.driver
	fast := harness.Fault{Name: "clock-rate", At: 100 * ms, For: 100 * ms, Rate: 1.02}
	o := required(t, simulate(t, harness.Config{Scenario: requiringValidity(fast), Driver: lock}))
	assert.Equal(t, check.Passed, o.Status, o.Detail)

	fast.Rate = 1.03
	r := simulate(t, harness.Config{Scenario: requiringValidity(fast), Driver: lock})
	assert.Equal(t, harness.Fail, r.Verdict)
	assert.Regexp(t, `^validity: client-\d claimed 91\d µs more than its keys last at clock rate 1\.03; the scenario breaks assumption A1`, r.Reason)
	assert.Zero(t, r.Summary.Counts.Overlaps, "the check needs no race")
	assert.Len(t, r.Checks, 7, "a clock that is too fast is not the lock's mistake")
}

func TestAnExtensionThatSendsNothingClaimsTooMuch(t *testing.T) {
	s := requiringValidity()
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{extendsLocally: true, latency: time.Microsecond}.driver, SkipExpiry: true})
	assert.Equal(t, check.Failed, required(t, r).Status)
	assert.Contains(t, r.Summary.Explanation.Text, "No node executed a command during that call.")
}

func TestValidityIsInconclusiveIfTheDelayExceedsTheNodeTimeout(t *testing.T) {
	s := requiringValidity(harness.Fault{Name: "slow", At: 100 * ms, For: 100 * ms, Nodes: "all", By: 30 * ms})
	s.Duration = time.Second
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{latency: time.Microsecond}.driver}) // its timeout is 20 ms
	assert.Equal(t, harness.Inconclusive, r.Verdict)
	assert.Contains(t, r.Reason, "no acquisition succeeded while replies were delayed")
}

func TestALongerTTLKeepsTheDelayWithinOurNodeTimeout(t *testing.T) {
	s := shipped(t, "slow-replies").WithTTL(30 * time.Second)
	r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil), Seed: 1})
	assert.Equal(t, "no violation", r.Reason)
	assert.Equal(t, check.Passed, required(t, r).Status)
}
