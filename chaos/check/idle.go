package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Idle finds lost wake-ups: a caller of Acquire was waiting, the lock was free on a quorum of the
// nodes that it could reach, and nobody acquired the lock for longer than a waiter's maximum
// backoff. The check needs simulated time and Header.Watched. It is skipped if Header.Lossy is set,
// because an attempt is visible only through the keys that it sets. With the restart guard, only
// nodes that are old enough to vote count toward that quorum.
func Idle(h *history.History) Findings { return newIndex(h).idle() }

func (x *index) idle() (wrong Findings) {
	if x.lacks(x.exact(), x.watched(), need{!x.Lossy, lossy}) {
		return Findings{}
	}
	limit := x.maxIdle()
	healthyNodes := x.healthyNodes(0)
	keys := map[string][]history.Key{}
	for _, k := range x.Keys() {
		keys[k.Name] = append(keys[k.Name], k)
	}
	for _, l := range x.Locks {
		for _, free := range x.free(keys[l.Name], limit) {
			for _, i := range l.Calls {
				c := &x.Calls[i]
				s := history.Span{From: max(free.From, c.From), To: min(free.To, c.To)}
				if c.Try || c.Set != 0 || s.Length() <= limit {
					continue
				}
				// Ignore one NodeTimeout at each end, in which old keys are deleted and new keys
				// are set.
				within := history.Span{From: s.From + x.Timeout, To: s.To - x.Timeout}
				nodes := slices.DeleteFunc(x.oldEnough(healthyNodes(c.Client, s), s, x.MinUptime), func(node int) bool {
					return slices.ContainsFunc(keys[l.Name], func(k history.Key) bool { return k.Node == node && k.Meets(within) })
				})
				if len(nodes) >= x.Quorum {
					wrong.add(idle(c, s, limit))
				}
			}
		}
	}
	wrong.sort()
	return wrong
}

// maxIdle returns how long a waiter may stay idle while the lock is free.
func (x *index) maxIdle() time.Duration { return x.RetryMax + 2*x.Timeout }

// free returns the spans longer than limit during which a quorum of nodes had none of the keys. The
// keys belong to one lock and are sorted by start time.
func (x *index) free(keys []history.Key, limit time.Duration) (long []history.Span) {
	changes := make([]change, 0, 2*len(keys))
	for i := range keys {
		changes = append(changes, change{keys[i].From, keys[i].Node, 1}, change{keys[i].To, keys[i].Node, -1})
	}
	sortChanges(changes)
	taken, since := 0, time.Duration(0)
	for _, c := range append(changes, change{at: x.End, by: x.Nodes}) {
		was := x.Nodes-taken >= x.Quorum
		taken += c.by
		switch is := x.Nodes-taken >= x.Quorum; {
		case is && !was:
			since = c.at
		case was && !is && c.at-since > limit:
			long = append(long, history.Span{From: since, To: c.at})
		}
	}
	return long
}

func idle(c *history.Call, s history.Span, limit time.Duration) Finding {
	return Finding{
		Check: CheckIdle, Name: c.Name, From: s.From, To: s.To, Clients: []int{c.Client},
		Text: fmt.Sprintf("%s waited for %q while it was free on a quorum of nodes for %v, want a grant or an attempt within %v",
			history.Owner(c.Client), c.Name, s.Length(), limit),
	}
}
