package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/assumptions"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// An overlap is a violation in which the second hold began during the first.
type overlap struct {
	*violation
	first, second *history.HoldInterval
	claims        []Claim
	isEarliest    bool // the run has no earlier violation
}

// cause describes what happened between the start of the first hold and the start of the second. It
// prefers the causes that it can prove, and names a rule only for those.
func (o *overlap) cause() rules.Breach {
	for _, find := range []func() rules.Breach{
		o.renewedByFailure, o.overstatedValidity, o.roundedTTL, o.sharedValue,
		o.lateExtension, o.smallQuorum, o.unfinishedExtension, o.lateCall, o.uncheckedWrite,
	} {
		if b := find(); b.Evidence != "" {
			return b
		}
	}
	return rules.Breach{Evidence: o.timing()}
}

// renewedByFailure applies if either hold rests on a validity that grew in a failed extension.
func (o *overlap) renewedByFailure() rules.Breach {
	for _, hold := range []*history.HoldInterval{o.second, o.first} {
		_, success := o.lastSuccess(hold)
		failure := o.lastCall(func(e *history.Event) bool {
			return e.Kind == history.Extended && e.Token == hold.Token && success.To < e.At && e.At <= o.To
		})
		if failure == nil {
			continue
		}

		// Two reports of the same validity differ a little, because each takes time to arrive.
		before, after := o.claimedUntil(hold, failure.Called), o.claimedUntil(hold, o.To)
		if after-before > o.MaxTTL/10 {
			text := fmt.Sprintf("%s's Extend failed, but its library then claimed a new validity of %s.",
				history.Owner(hold.Client), milliseconds(after-failure.At))
			return rules.Breach{Rule: rules.Validity, Evidence: text + o.sentIn(failure)}
		}
	}
	return rules.Breach{}
}

// claimedUntil returns the latest end of a validity that the holder had reported by the given time.
func (o *overlap) claimedUntil(hold *history.HoldInterval, by time.Duration) (until time.Duration) {
	for i := range o.Events {
		if e := &o.Events[i]; e.Kind == history.Holds && e.Token == hold.Token && e.At <= by && e.Until > e.At {
			until = max(until, e.Until)
		}
	}
	return until
}

// overstatedValidity applies if the first holder still claimed the lock after its keys had expired.
func (o *overlap) overstatedValidity() rules.Breach {
	for _, c := range slices.Backward(o.claims) {
		if c.Holding == o.first.Holding && c.Excess() > 0 && c.hasCommand() && o.To < c.until && o.isExpired(c.executed) {
			text := fmt.Sprintf("%s acquired the lock after %s's keys had expired. ", history.Owner(o.second.Client), history.Owner(c.Client))
			return rules.Breach{Rule: rules.Validity, Evidence: text + c.describe()}
		}
	}
	return rules.Breach{}
}

// roundedTTL applies if the first holder sent only the whole seconds of its TTL, and those have passed.
func (o *overlap) roundedTTL() rules.Breach {
	whole := o.MaxTTL.Truncate(time.Second)
	name, call := o.lastSuccess(o.first)
	if whole == 0 || whole == o.MaxTTL || o.To-call.From < whole*9/10 {
		return rules.Breach{}
	}

	for _, c := range o.transcript.sentByLocked(o.first.Client, call) {
		if c.statedTTL(o.MaxTTL) == whole {
			text := fmt.Sprintf("%s's %s rounded the TTL of %s down to %s: it sent %q. %s acquired the lock when those keys had expired, while %[1]s still claimed it.",
				history.Owner(o.first.Client), name, milliseconds(o.MaxTTL), humanize.Length(whole), c, history.Owner(o.second.Client))
			return rules.Breach{Rule: rules.Validity, Evidence: text}
		}
	}
	return rules.Breach{}
}

// sharedValue applies if two clients acquired the lock with the same arguments, so that no node can tell
// their keys apart.
func (o *overlap) sharedValue() rules.Breach {
	acquisition := func(hold *history.HoldInterval) []*command {
		return o.transcript.sentByLocked(hold.Client, history.Span{From: hold.Asked, To: hold.From})
	}
	first, second := acquisition(o.first), acquisition(o.second)
	isSameValue := hasOnlyArgumentsOf(first, second) || hasOnlyArgumentsOf(second, first)
	if !isSameValue || o.first.Client == o.second.Client {
		return rules.Breach{}
	}

	text := fmt.Sprintf("%s and %s acquired the lock with the same value: %q. Without a unique token, a client's release or rollback deletes the holder's keys.",
		history.Owner(o.first.Client), history.Owner(o.second.Client), first[0])
	return rules.Breach{Rule: rules.Ownership, Evidence: text}
}

// hasOnlyArgumentsOf reports whether every command in commands has the same arguments as some command in
// others. It returns false if commands is empty.
func hasOnlyArgumentsOf(commands, others []*command) bool {
	for _, c := range commands {
		isShortened := strings.Contains(c.args, "...") // the omitted part may differ
		if isShortened || !slices.ContainsFunc(others, func(other *command) bool { return other.args == c.args }) {
			return false
		}
	}
	return len(commands) > 0
}

// lateExtension applies if the second hold began with an extension instead of an acquisition.
func (o *overlap) lateExtension() (b rules.Breach) {
	extend := o.lastExtend(o.second.Token)
	if extend == nil || extend.Class != history.OK {
		return b
	}

	b.Evidence = fmt.Sprintf("%s's Extend succeeded after its lock had expired, while %s held the lock.%s",
		history.Owner(o.second.Client), history.Owner(o.first.Client), o.sentIn(extend))
	if o.mustHaveKeys() {
		b.Rule = rules.Ownership
	}
	return b
}

// smallQuorum applies if either hold rests on a call to which only a minority of the nodes agreed.
func (o *overlap) smallQuorum() rules.Breach {
	if len(o.usedNodes()) < o.Quorum { // such a lock has its own quorum, which may be safe
		return rules.Breach{}
	}
	for _, hold := range []*history.HoldInterval{o.second, o.first} {
		name, call := o.lastSuccess(hold)
		votes := o.transcript.votesLocked(hold.Client, call, o.Nodes)
		if n := len(votes.agreed); 0 < n && n < o.Quorum {
			text := fmt.Sprintf("%s's %s succeeded, although %s. A majority is %d, whether or not the other nodes answer.",
				history.Owner(hold.Client), name, votes, o.Quorum)
			return rules.Breach{Rule: rules.Majority, Evidence: text}
		}
	}
	return rules.Breach{}
}

// unfinishedExtension applies if the keys disappeared early, during or after an extension that had
// not succeeded. If the keys have just expired, such an extension was harmless.
func (o *overlap) unfinishedExtension() (b rules.Breach) {
	holder, other := history.Owner(o.first.Client), history.Owner(o.second.Client)
	_, success := o.lastSuccess(o.first)
	switch extend := o.lastExtend(o.first.Token); {
	case extend == nil || o.isExpired(success.To):
	case extend.At > o.To:
		b.Evidence = fmt.Sprintf("%s acquired the lock during %s's Extend.%s", other, holder, o.sentIn(extend))
	case extend.Class != history.OK:
		b.Evidence = fmt.Sprintf("%s's Extend failed, and %s acquired the lock while %[1]s's library still reported it as valid.%[3]s",
			holder, other, o.sentIn(extend))
	}
	return b
}

// lateCall applies if a former holder extended or released its expired lock during the first hold.
func (o *overlap) lateCall() (b rules.Breach) {
	late := o.lastCall(func(e *history.Event) bool {
		former := o.HoldIntervalOf(e)
		// A release that is on time begins as soon as its hold ends.
		isLate := former != nil && former.To <= o.first.From && e.Called-former.To > o.MaxTTL/100
		return isLate && e.Called >= o.first.From
	})
	if late == nil || !o.mustHaveKeys() {
		return b
	}

	o.clients = append(o.clients, late.Client)
	b.Evidence = fmt.Sprintf("%s called %s after its own lock had ended, while %s held the lock.%s Then %s acquired the lock too.",
		history.Owner(late.Client), callNames[late.Kind], history.Owner(o.first.Client), o.sentIn(late), history.Owner(o.second.Client))
	if o.isEarliest { // otherwise the lock may not be exclusive even without a late call
		b.Rule = rules.Ownership
	}
	return b
}

// uncheckedWrite applies if the first holder's key was deleted or overwritten without a check of its
// value, by another client or by a delayed command.
func (o *overlap) uncheckedWrite() rules.Breach {
	if !o.mustHaveKeys() {
		return rules.Breach{}
	}

	_, success := o.lastSuccess(o.first)
	votes := o.transcript.votesLocked(o.first.Client, history.Span{From: o.first.Asked, To: o.first.From}, o.Nodes)
	for _, c := range o.transcript.sentLocked(history.Span{From: o.first.Asked - 2*o.MaxTTL, To: o.To}) {
		isFormer := c.sent < o.first.Asked
		if c.client == o.first.Client && !isFormer || !slices.Contains(votes.agreed, c.node) {
			continue
		}

		// Replies on different connections can be recorded out of order. The command is known to follow
		// the holder's write only if it was sent after that write's reply, or executed after the grant.
		set := votes.last[c.node]
		isAfterSet := c.sent >= set.at || c.at >= o.first.From
		verb := c.uncheckedEffect(set)
		if verb == "" || !isAfterSet || c.at < success.From || c.at > o.To {
			continue
		}

		o.clients = append(o.clients, c.client)
		sender, effect := history.Owner(c.client), fmt.Sprintf("%s %s's key", verb, history.Owner(o.first.Client))
		text := fmt.Sprintf("%s, which did not hold the lock, %s with %s, starting on node %d.", sender, effect, c.label(), c.node)
		if isFormer {
			o.From = c.sent // includes the fault that delayed the command
			text = fmt.Sprintf("%s had sent %s before this hold began. It arrived %s later, and %s.", sender, c.label(), humanize.Length(c.at-c.sent), effect)
		}
		return rules.Breach{Rule: rules.Ownership, Evidence: text + " Then " + history.Owner(o.second.Client) + " acquired the lock too."}
	}
	return rules.Breach{}
}

// timing compares the start of the second hold with the TTL of the first.
func (o *overlap) timing() string {
	holder, ttl := history.Owner(o.first.Client), humanize.Length(o.MaxTTL)
	renewed, how := o.lastRenewal()
	text := fmt.Sprintf("%s acquired the lock %s after %s's %s", history.Owner(o.second.Client), humanize.Length(o.To-renewed), holder, how)
	if o.isExpired(renewed) {
		return fmt.Sprintf("%s. The TTL is %s, but %s still acted as the holder. A holder must extend its lock on a majority of the nodes, or stop in time.", text, ttl, holder)
	}

	text += ", although the TTL is " + ttl + "."
	if extend := o.lastExtend(o.first.Token); extend != nil {
		text += o.sentIn(extend)
	}
	return text
}

// isExpired reports whether keys that were renewed at the given time can have expired by the start of
// the overlap. Nodes start the TTL shortly before a call returns.
func (o *overlap) isExpired(renewed time.Duration) bool { return o.To-renewed > o.MaxTTL*9/10 }

// mustHaveKeys reports whether only another client can have removed the first holder's keys.
func (o *overlap) mustHaveKeys() bool {
	renewed, _ := o.lastRenewal()
	keysLost := slices.ContainsFunc(o.faults(), func(f history.Episode) bool { return assumptions.CanLoseKeys(f.Fault) })
	return !keysLost && !o.isExpired(renewed)
}

// lastSuccess returns the name and the span of the last call that acquired or extended a hold before
// the overlap.
func (o *overlap) lastSuccess(hold *history.HoldInterval) (name string, call history.Span) {
	extend := o.lastCall(func(e *history.Event) bool {
		return e.Kind == history.Extended && e.Token == hold.Token && e.Class == history.OK && e.At <= o.To
	})
	if extend != nil {
		return "Extend", history.Span{From: extend.Called, To: extend.At}
	}
	grant := o.grantOf(hold)
	return "Acquire", history.Span{From: grant.Asked, To: grant.From}
}

// grantOf returns the interval that began with the acquisition of a hold's lock. That is hold itself,
// unless the lock has ended and then become valid again.
func (o *overlap) grantOf(hold *history.HoldInterval) *history.HoldInterval {
	for i := range slices.Backward(o.HoldIntervals) {
		if b := &o.HoldIntervals[i]; b.Grant && b.Holding == hold.Holding && b.From <= hold.From {
			return b
		}
	}
	return hold
}

// lastRenewal returns the time and a description of the last event that can have reset the first
// hold's TTL. Redis commands after the last successful call count too, because a wrapper or a
// background goroutine renews a lock without a recorded call. Those of a failed Extend do not.
func (o *overlap) lastRenewal() (at time.Duration, how string) {
	name, call := o.lastSuccess(o.first)
	at, how = call.To, name+" had succeeded"
	if extend := o.lastExtend(o.first.Token); extend != nil && extend.At > at {
		return at, how
	}

	stragglers := at + o.MaxTTL/10 // slower nodes may reply after the call has returned
	for _, c := range o.transcript.sentByLocked(o.first.Client, history.Span{From: call.From, To: o.To}) {
		if max(at, stragglers) < c.at && c.at <= o.To {
			at, how = c.at, "last command ("+c.label()+")"
		}
	}
	return at, how
}
