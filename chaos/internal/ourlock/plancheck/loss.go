package plancheck

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Losses finds holders that were misinformed about the expiry or loss of their lock. It applies
// only to simulated time (Header.Exact), where only the library can be late. It finds
//   - a lock that had expired, or already counted as lost, when it was granted;
//   - a lock that expired before its holder was notified;
//   - a lock that still counted as held less than StopMargin before its expiry;
//   - an extension that moved the expiry earlier;
//   - if Header.Watched is set, a lock that was reported lost more than StopMargin (a tenth of the
//     TTL) before its expiry, although a quorum of nodes had kept the key for NodeTimeout. A key
//     that a node has regained counts only if a quorum of other keys has been reachable since the
//     key returned.
//
// A lock is exempt if its client was paused or had a clock fault between the acquire call and the
// end of the lock: a paused client notices late, and a clock fault moves the expiry.
func (x *Checker) Losses() check.Findings {
	if x.lacks(x.exact()) {
		return check.Findings{}
	}
	var wrong check.Findings
	add := func(b *history.HoldInterval, what string) {
		wrong.Add(check.Finding{
			Check: CheckLoss, Name: b.Name, From: b.From, To: b.To, Clients: []int{b.Client}, Tokens: []string{b.Token},
			Text: fmt.Sprintf("the lock %q of %s (token %s) %s", b.Name, history.Owner(b.Client), check.ShortToken(b.Token), what),
		})
	}
	for i := range x.HoldIntervals {
		b := &x.HoldIntervals[i]
		switch {
		case x.disrupted.timers[b.Client].Meet(history.Span{From: b.Asked, To: b.To + timerSlack}):
		case b.Grant && b.Until <= b.From:
			add(b, "had already expired when it was granted")
		case b.Grant && !b.Extended && b.Until-b.From < x.Margin-timerSlack:
			add(b, fmt.Sprintf("had %v left when it was granted, but counts as lost %v before it expires", b.Until-b.From, x.Margin))
		case b.Ended == "" && b.Until+timerSlack < x.End && (!b.Closed || b.ClosedAt > b.Until+timerSlack):
			add(b, fmt.Sprintf("expired at %v, and its holder was not notified", b.Until))
		case b.Ended == history.Lost && b.To > b.Until-x.Margin+timerSlack:
			add(b, fmt.Sprintf("was reported lost %v before its expiry, want %v", b.Until-b.To, x.Margin))
		case b.MovedBack > 0:
			add(b, fmt.Sprintf("expired %v earlier after an extension", b.MovedBack))
		case b.Ended == history.Lost && x.Watched && b.To < b.Until-x.margin():
			kept := 0
			for _, k := range x.provenKeys(b, b.To) {
				if k.From <= b.To-x.Timeout-time.Millisecond && k.To > b.To {
					kept++
				}
			}
			if kept >= x.Quorum {
				add(b, fmt.Sprintf("was reported lost %v before its expiry, although %d of %d nodes kept the key", b.Until-b.To, kept, x.Nodes))
			}
		}
	}
	return wrong
}

// timerSlack is how late the timers of simulated clients may fire.
const timerSlack = 100 * time.Microsecond

// margin is how long before its expiry a lock may be reported as lost.
func (x *Checker) margin() time.Duration { return x.withDrift(x.MaxTTL/10) + time.Millisecond }
