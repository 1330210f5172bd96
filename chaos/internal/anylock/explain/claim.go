package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// A Claim is the validity that a library reported after a successful call. The harness asks repeatedly
// until the next successful call. The claim is the first answer that is too long, or else the last.
type Claim struct {
	history.Holding
	Call        history.Span
	IsExtension bool

	at, until time.Duration // when the library reported the validity, and when the validity ends
	executed  time.Duration // the latest time at which a node executed a command sent before at
	ttl       time.Duration
	rate      float64 // of the nodes' clocks
}

// Claims returns the claims of a library in time order. The nodes' clocks may run at the given rate.
// The run must be over.
//
// A key lives for at most one TTL of a node's clock after the client's last command. Every command
// counts as a renewal on all nodes, so the bound holds for any protocol. A stall can only make the
// recorded commands later and the recorded claims shorter. If the lock sends a longer TTL than that of
// the scenario, it may claim that much more.
func Claims(run *history.Intervals, t *Transcript, rate float64) (claims []Claim) {
	t.mu.Lock()
	defer t.mu.Unlock()

	executed := map[int]time.Duration{} // by client
	stated := map[int]time.Duration{}   // by client: the latest TTL in a command
	latest := map[history.Holding]int{} // indexes into claims
	commands := t.commands
	for i := range run.Events {
		e := &run.Events[i]
		for ; len(commands) > 0 && commands[0].sent <= e.At; commands = commands[1:] {
			if c := commands[0]; c.executed {
				executed[c.client] = max(executed[c.client], c.at)
				stated[c.client] = cmp.Or(c.statedTTL(run.MaxTTL), stated[c.client])
			}
		}
		if len(commands) == 0 && len(t.commands) == maxCommands { // later commands were not recorded
			break
		}
		if executed[e.Client] == 0 { // the lock does not use the proxies
			continue
		}

		holding := history.Holding{Client: e.Client, Token: e.Token}
		_, isHeld := latest[holding]
		claim := Claim{Holding: holding, ttl: max(run.MaxTTL, stated[e.Client]), rate: rate}
		switch {
		case e.Kind == history.Holds && !isHeld:
			claim.Call = history.Span{From: run.HoldIntervalOf(e).Asked, To: e.At}
		case e.Kind == history.Extended && e.Class == history.OK:
			claim.Call, claim.IsExtension = history.Span{From: e.Called, To: e.At}, true
		}
		if claim.Call != (history.Span{}) {
			latest[holding] = len(claims)
			claims = append(claims, claim)
		}

		if e.Kind == history.Holds && e.Until > e.At {
			if c := &claims[latest[holding]]; c.Excess() <= 0 {
				c.at, c.until, c.executed = e.At, e.Until, executed[e.Client]
			}
		}
	}
	return claims
}

// Excess returns how much longer the claim lasts than its keys can. It is positive for a claim that
// is too long.
func (c *Claim) Excess() time.Duration { return c.until - (c.executed + c.lifetime()) }

// lifetime returns the true time in which the TTL passes on the nodes' clocks.
func (c *Claim) lifetime() time.Duration { return time.Duration(float64(c.ttl) / c.rate) }

// exceedsLifetime reports whether the claim would be too long even if no time had elapsed.
func (c *Claim) exceedsLifetime() bool { return c.until-c.at > c.lifetime() }

// hasCommand reports whether a node executed a command of the claim's call.
func (c *Claim) hasCommand() bool { return c.executed >= c.Call.From }

func (c *Claim) callName() string {
	if c.IsExtension {
		return "Extend"
	}
	return "Acquire"
}

// describe returns sentences that compare a claim that is too long with its bound.
func (c *Claim) describe() string {
	text := fmt.Sprintf("After its %s, %s claimed a validity of %s, which is %s too long at a clock rate of %v.",
		c.callName(), history.Owner(c.Client), milliseconds(c.until-c.at), humanize.Length(c.Excess()), c.rate)
	if !c.hasCommand() {
		return text + " No node executed a command during that call."
	}

	text += " At that rate, the keys last " + milliseconds(c.lifetime())
	if elapsed := c.at - c.executed; elapsed > 0 { // a slow node can execute a command after the claim
		text += ", and " + humanize.Length(elapsed) + " of that had already elapsed since the nodes executed the last command"
	}

	switch {
	case c.until-c.at > c.ttl:
		return text + fmt.Sprintf(". The TTL is only %s.", milliseconds(c.ttl))
	case c.exceedsLifetime():
		return text + ". Even with no elapsed time, the claim allows too little for clock drift."
	}
	return text + "."
}

// milliseconds formats a duration precisely enough to compare it with the TTL.
func milliseconds(d time.Duration) string {
	return humanize.Thousands(int(d.Round(time.Millisecond).Milliseconds())) + " ms"
}

// Overstated explains a claim that is too long, and returns that claim. At least one of the claims must
// be too long. The run must be over.
func Overstated(run *history.Intervals, t *Transcript, claims []Claim) (Claim, *report.Explanation, rules.Breach) {
	t.mu.Lock()
	defer t.mu.Unlock()

	// The largest excess is the clearest example. But if the allowance for drift is too small, that claim
	// would seem to ignore the elapsed time, so a claim that shows the drift takes precedence.
	c := slices.MaxFunc(claims, func(a, b Claim) int { return cmp.Compare(a.Excess(), b.Excess()) })
	if i := slices.IndexFunc(claims, func(c Claim) bool { return c.Excess() > 0 && c.exceedsLifetime() }); i >= 0 {
		c = claims[i]
	}

	breach := rules.Breach{Rule: rules.Validity, Evidence: c.describe() + " " + countOverstated(claims)}
	v := &violation{Intervals: run, transcript: t, clients: []int{c.Client}, Span: history.Span{From: c.Call.From, To: c.at}}
	v.title = "the keys can expire at " + humanize.Instant(c.executed+c.lifetime())
	v.cited = history.Event{Client: c.Client, Called: c.Call.From, At: c.Call.To}
	return c, v.explanation(breach.Evidence + v.faultSummary()), breach
}

// countOverstated returns a sentence that counts the acquisitions and extensions that claimed too much.
func countOverstated(claims []Claim) string {
	acquisitions, extensions := CountClaims(claims, func(c Claim) bool { return c.Excess() > 0 })
	return fmt.Sprintf("The claim was too long after %s of %s, and after %s of %s.",
		humanize.Thousands(acquisitions.Matching), humanize.Plural(acquisitions.Total, "acquisition"),
		humanize.Thousands(extensions.Matching), humanize.Plural(extensions.Total, "extension"))
}

// A ClaimCount is the number of claims after one kind of call, and how many of them match a condition.
type ClaimCount struct{ Total, Matching int }

// CountClaims counts the claims after acquisitions and after extensions separately.
func CountClaims(claims []Claim, matches func(Claim) bool) (acquisitions, extensions ClaimCount) {
	for _, c := range claims {
		count := &acquisitions
		if c.IsExtension {
			count = &extensions
		}

		count.Total++
		if matches(c) {
			count.Matching++
		}
	}
	return acquisitions, extensions
}
