package harness

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/explain"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A precondition is a situation that a conformance scenario must reach before it can expose a mistake. A
// lock that never gets into that situation passes the scenario, whether or not it follows the rule.
type precondition struct {
	rule rules.Rule

	// unmet returns what the run lacked and what the user can do, or "" if the run reached the situation.
	unmet func(*checker) string
}

// preconditions maps scenario names to preconditions. The other scenarios verify theirs in their checks.
var preconditions = map[string]precondition{
	"split-brain":    {rule: rules.Majority, unmet: (*checker).noHolderDuringSplit},
	"holder-cut-off": {rule: rules.Majority, unmet: (*checker).unreportedExtensions},
	"slow-replies":   {rule: rules.Validity, unmet: (*checker).coarseValidity},
	"fractional-ttl": {rule: rules.Validity, unmet: (*checker).abandonedHold},
	"lost-replies":   {rule: rules.Rollback, unmet: (*checker).noRollbackSeen},
	"late-requests":  {rule: rules.Ownership, unmet: (*checker).unreportedExtensions},
}

// untestedRule returns a skipped check for the scenario's rule if the run could not have failed that rule.
// Otherwise it returns nil.
func (c *checker) untestedRule() *check.Outcome {
	p, ok := preconditions[c.scenario.Name]
	if !ok || len(c.grants) == 0 { // without a grant, the run is inconclusive
		return nil
	}

	detail := p.unmet(c)
	if detail == "" {
		return nil
	}
	return &check.Outcome{Name: p.rule.CheckName(), Status: check.Skipped, Detail: detail}
}

// noHolderDuringSplit applies if client 2 never held the lock while client 1 was cut off from the last node.
// A wrong grant to client 1 would then have overlapped nothing.
func (c *checker) noHolderDuringSplit() string {
	for _, hold := range c.HoldIntervals {
		isDuringSplit := slices.ContainsFunc(c.Faults, func(f history.Episode) bool { return f.Node == c.Nodes && f.Meets(hold.Span) })
		if hold.Client == 2 && isDuringSplit {
			return ""
		}
	}
	return "client-2 never got the lock from a bare majority, so a wrong grant to client-1 would go unnoticed; first make the lock pass two-down"
}

// unreportedExtensions applies if extensions succeeded, but the library never claimed more than its
// acquisition allowed. Each hold then ends before a wrong extension can cause an overlap.
func (c *checker) unreportedExtensions() string {
	// An assumed validity starts again with every successful extension.
	if c.work.AssumesValidity || !slices.ContainsFunc(c.Events, isSuccessfulExtension) || c.claimsBeyondAcquisition() {
		return ""
	}

	const problem = "no successful extension raised the validity, so a wrong extension would go unnoticed; "
	if c.work.IsProcess {
		return problem + `rerun with "remaining" answered by "unsupported"`
	}
	return problem + "make Remaining count from the last successful Extend"
}

func isSuccessfulExtension(e history.Event) bool {
	return e.Kind == history.Extended && e.Class == history.OK
}

// claimsBeyondAcquisition reports whether a library claimed a validity that only an extension can explain.
// Such a claim must outlast the first claim, because a library may round its TTL up. It must also outlast
// the TTL, because a library may round its first claim down to seconds.
func (c *checker) claimsBeyondAcquisition() bool {
	ttl := c.scenario.TTL
	jitter := ttl / 10                   // two reports of the same validity differ a little
	limits := map[string]time.Duration{} // by token

	for _, e := range c.Events {
		if e.Kind != history.Holds || e.Until <= e.At {
			continue
		}

		limit, isKnown := limits[e.Token]
		switch {
		case !isKnown:
			limits[e.Token] = max(e.At+ttl, e.Until+jitter)
		case e.Until > limit:
			return true
		}
	}
	return false
}

// coarseValidity applies if a library reported only whole seconds. Rounding down can then shorten a claim
// by more than the elapsed time and the drift, which hides whether the library subtracts them.
func (c *checker) coarseValidity() string {
	if c.work.HasFineValidity || c.claims == nil {
		return ""
	}
	return "the validity was always a whole number of seconds, which hides the elapsed time and the drift; report it in milliseconds"
}

// abandonedHold applies if a library gave up its lock at a failed extension, before keys with a rounded TTL
// would have expired.
func (c *checker) abandonedHold() string {
	rounded := c.scenario.TTL.Truncate(time.Second)
	isAbandoned := slices.ContainsFunc(c.HoldIntervals, func(hold history.HoldInterval) bool {
		return hold.Grant && hold.Ended == history.Lost && hold.Length() < rounded
	})
	if !isAbandoned || c.claims == nil {
		return ""
	}

	const problem = "the holder gave up its lock when an extension failed, so a rounded TTL would go unnoticed; "
	if c.work.IsProcess {
		return problem + `rerun with "extend" answered by "unsupported"`
	}
	return problem + "rerun with a lock that has no method Extend"
}

// noRollbackSeen applies if the lock recovered from lost replies without a rollback. Its retry may have
// succeeded with the same token, its keys may have a short TTL of their own, or it may have set no key.
func (c *checker) noRollbackSeen() string {
	if explain.HasRollback(c.Intervals, c.transcript) {
		return ""
	}
	return "no rollback followed an attempt whose replies were lost; " +
		"use the TTL that the harness passes, and turn off retries and pings before an attempt"
}
