package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// Harmless finds the faults that could not have broken the lock, because they met no held lock or
// because no hold was long enough. It returns a reason for each, with the setting to change.
//
// The injections of one fault with one size count together, so one of them is enough. If the run has
// compared each validity with the lifetime of the keys, set isValidityChecked. That comparison
// detects a fast clock without a long hold.
func (x *Index) Harmless(isValidityChecked bool) (reasons []string) {
	if len(x.HoldIntervals) == 0 { // such a run has too few grants anyway
		return nil
	}

	type group struct {
		fault string
		size  history.FaultSize
	}
	var groups []group
	episodes := map[group][]*history.Episode{}
	for i := range x.injected {
		e := &x.injected[i]
		g := group{e.Fault, e.Size}
		if episodes[g] == nil {
			groups = append(groups, g)
		}
		episodes[g] = append(episodes[g], e)
	}

	for _, g := range groups {
		reason := x.whyHarmless(episodes[g], isValidityChecked)
		if reason != "" && !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

// whyHarmless returns "" if any of the episodes could have broken the lock. They have the same fault and size.
func (x *Index) whyHarmless(episodes []*history.Episode, isValidityChecked bool) string {
	first := episodes[0]
	episodes = slices.DeleteFunc(episodes, func(e *history.Episode) bool { return e.To < x.HoldIntervals[0].From })
	switch {
	case len(episodes) == 0:
		return x.whyTooEarly(first)
	case slices.ContainsFunc(episodes, x.needsNoHold):
		return ""
	}

	var need holdNeed
	for _, e := range episodes {
		for _, hold := range x.holdsDuring(e) {
			need = x.neededHold(e, hold.TTL, isValidityChecked)
			if need.isMetBy(hold, e) {
				return ""
			}
		}
	}

	switch {
	case need.advice() > 0:
		return fmt.Sprintf("no hold was long enough for %s, so raise hold above %s", first.Fault, humanize.Length(need.advice()))
	case first.OfClient():
		return first.Fault + " never hit the holder, so set clients to holder"
	}
	return first.Fault + " never met a held lock, so raise hold or repeat the fault"
}

// whyTooEarly explains an episode that ended before the first grant.
func (x *Index) whyTooEarly(e *history.Episode) string {
	if reason := x.whyTimedOut(e); reason != "" {
		return reason
	}

	// If the fault kept the clients from the lock, a longer fault would do so too.
	if slices.ContainsFunc(x.Calls, func(c history.Call) bool { return c.Meets(e.Span) }) {
		return "no lock was granted until " + e.Fault + " had ended, so make it start later"
	}
	return e.Fault + " ended before the first call, so make it start later or last longer"
}

// timeoutAdvice returns the advice of whyTimedOut for the first fault that has any, or nil.
func (x *Index) timeoutAdvice() []string {
	for i := range x.injected {
		if reason := x.whyTimedOut(&x.injected[i]); reason != "" {
			return []string{reason}
		}
	}
	return nil
}

// whyTimedOut returns advice if an episode delayed so many nodes that no lock was granted, and otherwise "".
// Timeout is zero if the harness does not know the timeout of the lock.
func (x *Index) whyTimedOut(e *history.Episode) string {
	isDelay := e.Fault == plan.Slow || e.Fault == plan.LateDeliver
	leavesQuorum := x.Nodes-e.Size.Targets >= x.Quorum
	wasGranted := slices.ContainsFunc(x.HoldIntervals, func(h history.HoldInterval) bool {
		return h.Grant && e.From < h.Asked && h.From < e.To
	})
	if !isDelay || leavesQuorum || e.Size.By < x.Timeout || wasGranted {
		return ""
	}
	return fmt.Sprintf("%s allowed no grant, so raise the node timeout above %s", e.Fault, humanize.Length(e.Size.By))
}

// needsNoHold reports whether an episode can break a lock that nobody holds.
func (x *Index) needsNoHold(e *history.Episode) bool {
	switch fault, _ := plan.Find(e.Fault); {
	case fault.On == plan.Messages, e.Fault == plan.NoScript, e.Fault == plan.LoseFences:
		return true // these act on the next call
	case e.Fault == plan.CrashClient, e.Fault == plan.CloseClient:
		// A call leaves its keys and its place in a queue. A client that starts during another fault may
		// misjudge its nodes.
		isCalling := slices.ContainsFunc(x.Calls, func(c history.Call) bool { return c.Client == e.Client && c.Meets(e.Span) })
		return isCalling || x.NodeFaults().Meet(e.Span)
	}
	return false
}

// holdsDuring returns the holds that an episode met. A fault of a client meets only that client's holds.
func (x *Index) holdsDuring(e *history.Episode) (holds []*history.HoldInterval) {
	for i := range x.HoldIntervals {
		hold := &x.HoldIntervals[i]
		span := hold.Span
		if e.OfClient() {
			if hold.Client != e.Client {
				continue
			}
			// The recorded hold of a command ends with the last answer of its job, before the fault's signal.
			span.To = max(span.To, hold.Released)
		}

		if span.Meets(e.Span) {
			holds = append(holds, hold)
		}
	}
	return holds
}

// A holdNeed says how long a hold must last before a fault lets a second client acquire the lock.
type holdNeed struct {
	total time.Duration
	rest  time.Duration // if not zero, the hold must go on for this long after the fault begins
}

// neededHold returns what an episode needs of a hold with the given TTL.
func (x *Index) neededHold(e *history.Episode, ttl time.Duration, isValidityChecked bool) holdNeed {
	loss := plan.LossOf(e.Fault)
	switch size := e.Size; {
	case loss == plan.LossOfAll, loss == plan.LossOfLocks, loss == plan.LossAtRestart && e.Length() <= ttl:
		return holdNeed{rest: e.Length() + x.fastestGrant()}
	case e.Fault == plan.ClockJump && size.By > 0:
		return holdNeed{total: ttl - size.By, rest: e.Length() + x.fastestGrant()}
	case e.Fault == plan.ClockStrobe:
		return holdNeed{total: ttl - size.By.Abs()}
	case e.Fault == plan.ClockRate && size.Rate > 1 && !x.isWithinDrift(size.Rate) && !isValidityChecked:
		gained := time.Duration((size.Rate - 1) * float64(e.Length()))
		return holdNeed{total: max(time.Duration(float64(ttl)/size.Rate), ttl-gained)}
	case e.Fault == plan.ClientClockJump && size.By < 0, e.Fault == plan.ClientClockRate && size.Rate < 1-x.Drift:
		return holdNeed{total: ttl} // the keys expire on time, and the holder notices too late
	}
	return holdNeed{}
}

// fastestGrant returns the shortest time in which a client has acquired a lock.
func (x *Index) fastestGrant() time.Duration {
	fastest := x.End
	for i := range x.HoldIntervals {
		if b := &x.HoldIntervals[i]; b.Grant {
			fastest = min(fastest, b.From-b.Asked)
		}
	}
	return fastest
}

// isMetBy reports whether a hold that met the episode was long enough. A hold whose lock expired or
// was lost counts too, because ending the hold early is a correct response to the fault.
func (n holdNeed) isMetBy(hold *history.HoldInterval, e *history.Episode) bool {
	switch {
	case n.rest > 0 && hold.From > e.From: // its keys were set after the loss
		return false
	case hold.Ended == history.Lost, hold.Ended == "":
		return true
	}
	return hold.Length() >= n.total && (n.rest == 0 || hold.To >= e.From+n.rest)
}

// advice returns a length of hold that meets the need, even if the fault begins in the middle of the hold.
func (n holdNeed) advice() time.Duration { return max(n.total, 3*n.rest) }
