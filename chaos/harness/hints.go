package harness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/workload"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// hints returns notes about suspicious behavior that fails no check, separated by semicolons, or "".
func (c *checker) hints() string {
	all := []string{
		c.availabilityHint(),
		c.expiredGrants(),
		c.constantFailure(history.Extended, "Extend"),
		c.constantFailure(history.Released, "Release"),
	}
	return strings.Join(slices.DeleteFunc(all, func(hint string) bool { return hint == "" }), "; ")
}

// availabilityHint points to minority-down if the scenario does not test liveness, and the lock was not
// granted during an outage. Otherwise it returns "".
func (c *checker) availabilityHint() string {
	if c.scenario.requiresLiveness() || len(c.grants) == 0 {
		return ""
	}
	// An available lock may also get no grant in a short outage, because of its backoff, its start-up
	// time or the loss guard.
	const longBackoff = 500 * time.Millisecond
	ordinaryWait := longBackoff + time.Duration(c.speed) + c.scenario.Redlock.LossGuard
	for _, o := range c.outages {
		wasBlocked := o.Wait.Length() > max(o.Length()/2, ordinaryWait)
		if o.Whole && wasBlocked && !o.Granted {
			return "no grant during " + describe(o) + "; try scenario minority-down"
		}
	}
	return ""
}

// expiredGrants returns a note with the number of locks that had no validity left when the library returned
// them, or "". They fail no check, because a stall can use up the validity of a correct lock too.
func (c *checker) expiredGrants() string {
	count := 0
	for i := range c.Events {
		if e := &c.Events[i]; e.Kind == history.Failed && e.Text == workload.NoValidity {
			count++
		}
	}

	if count == 0 {
		return ""
	}
	return humanize.Plural(count, "acquire call") + " succeeded with no validity left"
}

// tinyClaims returns a note if a library never claimed even a hundredth of the TTL, and otherwise "". Such
// holds are too short to overlap, and usually come from a driver that reports seconds.
func (c *checker) tinyClaims() string {
	var longest time.Duration
	for i := range c.Events {
		if e := &c.Events[i]; e.Kind == history.Holds {
			longest = max(longest, e.Until-e.At)
		}
	}

	if len(c.claims) == 0 || longest >= c.scenario.TTL/100 {
		return ""
	}
	return "no validity exceeded " + humanize.Length(longest) + "; check the unit that the driver reports"
}

// constantFailure returns a note with the first error if all calls of a kind failed, and otherwise "". No
// check reports that, because any single call may fail during a fault.
func (c *checker) constantFailure(kind history.Kind, name string) string {
	var firstError string
	for i := range c.Events {
		switch e := &c.Events[i]; {
		case e.Kind != kind:
		case e.Class == history.OK:
			return ""
		default:
			firstError = cmp.Or(firstError, e.Text)
		}
	}

	if firstError == "" {
		return ""
	}
	return fmt.Sprintf("every %s failed, first with %q", name, firstError)
}
