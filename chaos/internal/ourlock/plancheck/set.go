package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Sets finds lock set acquisitions that failed but still held one of their locks. In simulated
// time, it also finds calls that lost one lock while they waited for another, although nothing
// prevented its extension. [Checker.Renewals] describes the conditions for that.
func (x *Checker) Sets() (wrong check.Findings) {
	isCalm := x.calm(x.lease() + 2*x.Timeout)
	for i := range x.Events {
		e := &x.Events[i]
		text := ""
		switch {
		case e.Kind == history.Failed && e.Call == e.Set && e.Count > 0:
			text = fmt.Sprintf("failed to acquire a lock set with %q, but still held %d of its locks", e.Name, e.Count)
		case e.Kind == history.Lapsed && x.Exact && x.Reliable && e.TTL >= 3*x.Timeout && isCalm(e.Client, history.Span{From: e.At, To: e.At}):
			text = fmt.Sprintf("lost %q (token %s) without a fault while it waited for the rest of a lock set", e.Name, check.ShortToken(e.Token))
		default:
			continue
		}
		f := result(e, text)
		f.Check, f.From = CheckSet, e.At
		wrong.Add(f)
	}
	return wrong
}

// Waits records how long acquire calls took after the faults had ended.
type Waits struct {
	Longest time.Duration // the longest call, not counting the time before the faults ended
	Stuck   check.Findings
}

// Deadlocks finds calls that took longer than Header.MaxWait after the faults had ended. It applies
// only to plans that set this limit. In those plans the callers' timeouts are longer than the
// limit, so a timeout cannot hide a deadlock.
func (x *Checker) Deadlocks() (w Waits) {
	if x.lacks(need{x.MaxWait != 0, unlimited}, need{x.Healed >= 0, unfinished}) {
		return w
	}
	for i := range x.Calls {
		c := &x.Calls[i]
		s := history.Span{From: max(c.From, x.Healed), To: c.To}
		w.Longest = max(w.Longest, s.Length())
		if s.Length() > x.MaxWait {
			w.Stuck.Add(check.Finding{
				Check: CheckDeadlock, Name: c.Name, From: s.From, To: s.To, Clients: []int{c.Client},
				Text: fmt.Sprintf("%s waited for %q for %v after the faults had ended, want at most %v",
					history.Owner(c.Client), c.Name, s.Length(), x.MaxWait),
			})
		}
	}
	return w
}

// setWaitsDuring reports whether an acquisition of a lock set that includes l was waiting at any
// time during s.
func (x *Checker) setWaitsDuring(l *history.Lock, s history.Span) bool {
	return x.MaxWait > 0 && slices.ContainsFunc(l.Calls, func(i int) bool {
		c := &x.Calls[i]
		return c.Set != 0 && !c.Try && c.Meets(s)
	})
}
