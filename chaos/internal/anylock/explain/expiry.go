package explain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// SeparateExpiry looks for a lock that creates its key in one command and sets the TTL in another. It
// returns the span between two such commands. The explanation is nil if the lock does not do that. The
// run must be over.
func SeparateExpiry(run *history.Intervals, t *Transcript) (history.Span, *report.Explanation, rules.Breach) {
	t.mu.Lock()
	defer t.mu.Unlock()

	set, expire := t.separateExpiryLocked()
	if set == nil {
		return history.Span{}, nil, rules.Breach{}
	}

	text := fmt.Sprintf("%s created the key %q with %s, and set its TTL in a separate %s. "+
		"A crash between the two commands leaves a key that does not expire. Use SET with NX and PX, a script or a transaction.",
		history.Owner(set.client), set.key, set.label(), expire.label())
	v := &violation{Intervals: run, transcript: t, clients: []int{set.client}, title: "the key had no TTL until now"}
	v.Span = history.Span{From: set.sent, To: expire.at}
	return v.Span, v.explanation(text), rules.Breach{Rule: rules.Expiry, Evidence: text}
}

// separateExpiryLocked returns a command that created the lock's key without a TTL, and the command that
// then set the TTL, or else nil. A command in a transaction never matches, because its reply is QUEUED.
func (t *Transcript) separateExpiryLocked() (set, expire *command) {
	type nodeKey struct {
		node int
		key  string
	}
	wasRefused := map[nodeKey]bool{}
	created := map[nodeKey]*command{}

	for _, c := range t.commands {
		k := nodeKey{node: c.node, key: c.key}
		switch {
		case c.isSetNX() && c.executed && !c.didSet():
			wasRefused[k] = true
		// Clients contend for the lock's key, and create it again and again. That is not true of other
		// data, such as a counter or the holder's name.
		case c.didSet() && wasRefused[k] && !c.setsTTL():
			created[k] = c
		case c.isExpire() && created[k] != nil && created[k].client == c.client:
			return created[k], c
		}
	}
	return nil, nil
}

// setsTTL reports whether a SET has an option that sets a TTL.
func (c *command) setsTTL() bool {
	return slices.ContainsFunc([]string{"EX", "PX", "EXAT", "PXAT"}, c.hasOption)
}

// isExpire reports whether the command is EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT.
func (c *command) isExpire() bool {
	return strings.HasSuffix(strings.TrimSuffix(c.name, "AT"), "EXPIRE")
}

// statedTTL returns the TTL that the command gives its key, or zero if no argument looks like a TTL. A lock
// may round the scenario's TTL to seconds or add a margin, so statedTTL reads each number both as seconds
// and as milliseconds, and returns the reading that is closest to ttl.
func (c *command) statedTTL(ttl time.Duration) (closest time.Duration) {
	for arg := range strings.FieldsSeq(c.args) {
		number, err := strconv.ParseInt(arg, 10, 32)
		if err != nil {
			continue
		}

		for _, unit := range []time.Duration{time.Millisecond, time.Second} {
			stated := time.Duration(number) * unit
			isPlausible := ttl.Truncate(time.Second) <= stated && stated <= maxPadded(ttl)
			if isPlausible && (closest == 0 || (stated-ttl).Abs() < (closest-ttl).Abs()) {
				closest = stated
			}
		}
	}
	return closest
}

// maxPadded returns the longest TTL that a lock may give its keys when it is asked for ttl. The limit allows
// for a margin of another ttl, and for rounding up to whole seconds.
func maxPadded(ttl time.Duration) time.Duration { return 2*ttl + time.Second }
