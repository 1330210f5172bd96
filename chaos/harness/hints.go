package harness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/words"
)

// hints returns what a run has noticed but no check reports, or "".
func (c *checker) hints() string {
	all := []string{c.availabilityHint(), c.constantFailure(history.Extended, "Extend"), c.constantFailure(history.Released, "Release")}
	return strings.Join(slices.DeleteFunc(all, func(hint string) bool { return hint == "" }), "; ")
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
	return "no validity exceeded " + words.Length(longest) + "; check the unit that the driver reports"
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
