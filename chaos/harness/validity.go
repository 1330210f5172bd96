package harness

import (
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/explain"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// noRemaining is the reason for skipping a check that needs the validity of a driver's process.
const noRemaining = `the driver does not support "remaining"`

// checksValidity reports whether the run has the check "validity". A fast clock causes an overlap only
// in a long hold, but that check detects it in every claim.
func (c *checker) checksValidity() bool {
	hasClockRate := slices.Contains(c.Header.Faults, plan.ClockRate)
	return c.scenario.requires(requireValidity) || hasClockRate && c.scenario.Expect != expectViolation
}

// validity checks that a library never claims its lock for longer than the keys can last.
func (c *checker) validity() check.Outcome {
	switch {
	case c.work.AssumesValidity:
		return validity.is(check.Skipped, noRemaining)
	case c.work.IsCommand:
		return validity.is(check.Skipped, "a command reports no validity")
	case len(c.grants) == 0:
		return validity.is(check.Skipped, "the lock was never granted")
	case len(c.claims) == 0:
		return validity.is(check.Inconclusive, "the proxies saw no command of a holder")
	}

	rate := c.plan.HighestNodeRate()
	if slices.ContainsFunc(c.claims, func(claim explain.Claim) bool { return claim.Excess() > 0 }) {
		claim, explanation, breach := explain.Overstated(c.Intervals, c.transcript, c.claims)
		text := fmt.Sprintf("%s claimed %s more than its keys last at clock rate %v", history.Owner(claim.Client), humanize.Length(claim.Excess()), rate)
		c.mark(claim.Call, text, explanation)
		c.breaches = append(c.breaches, breach)
		return validity.is(check.Failed, text)
	}

	if call := c.undelayedCall(); call != "" {
		return validity.is(check.Inconclusive, "no "+call+" succeeded while replies were delayed; the delay must fit within the lock's node timeout")
	}

	var margin check.Margin
	for _, claim := range c.claims {
		margin.Add(-claim.Excess())
	}
	return validity.is(check.Passed, fmt.Sprintf("%v, at a clock rate of %v", margin, rate))
}

// undelayedCall returns "acquisition" or "extension" if the scenario requires the validity and delays
// replies, but such calls succeeded only at other times. Otherwise it returns "".
func (c *checker) undelayedCall() string {
	if !c.scenario.requires(requireValidity) || !slices.Contains(c.plan.Faults(), plan.Slow) {
		return ""
	}

	acquisitions, extensions := explain.CountClaims(c.claims, c.wasDelayed)
	switch {
	case acquisitions.Matching == 0:
		return "acquisition"
	case extensions.Total > 0 && extensions.Matching == 0:
		return "extension"
	}
	return ""
}

// wasDelayed reports whether a fault delayed replies to the claim's client throughout its call.
func (c *checker) wasDelayed(claim explain.Claim) bool {
	return slices.ContainsFunc(c.Faults, func(f history.Episode) bool {
		affectsClient := f.Client == 0 || f.Client == claim.Client
		return f.Fault == plan.Slow && affectsClient && f.From <= claim.Call.From && claim.Call.To <= f.To
	})
}
