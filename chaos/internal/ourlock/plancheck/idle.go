package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Idle finds lost wake-ups: a caller of Acquire was waiting, the lock was free on a quorum of the
// nodes that it could reach, and nobody acquired the lock for longer than a waiter's maximum
// backoff. The check needs simulated time and Header.Watched. It is skipped if Header.Lossy is set,
// because an attempt is visible only through the keys that it sets. With the restart guard, only
// nodes that are old enough to vote count toward that quorum.
//
// A leftover key occupies its node only until its client should have deleted it: for three
// NodeTimeouts, or until the deadline of [Checker.Undone] if a fault hindered the delete. Failed attempts
// that can be rolled back, such as those of a client whose replies are all late, may together keep a
// waiter from the lock for at most Header.Bound. Keys that Undone exempts count until they expire.
func (x *Checker) Idle() check.Findings {
	if x.lacks(x.exact(), x.watched(), need{!x.Lossy, lossy}) {
		return check.Findings{}
	}

	all, lasting := x.rightfulKeys()
	wrong := x.idleWaiters(all, x.maxIdle())
	if wrong.Count > 0 || !x.Quick { // on a slow network, any number of attempts may time out
		return wrong
	}
	return x.idleWaiters(lasting, max(x.Bound, x.maxIdle()))
}

// rightfulKeys returns the keys of each lock, shortened to the time for which they may occupy their
// nodes. lasting omits the keys of failed attempts whose rollback nothing hindered.
func (x *Checker) rightfulKeys() (all, lasting map[string][]history.Key) {
	all = map[string][]history.Key{}
	lasting = map[string][]history.Key{}
	rules := x.cleanupRules()

	for _, k := range x.Keys() {
		isTransient := false
		switch d, ok := rules.deletionOf(&k); {
		case !ok: // no running client is responsible for the key
		case !x.Reliable || !x.Prompt: // the deletes may be lost, or a SET may arrive after the last one
		case d.hindered:
			k.To = min(k.To, d.due)
		default:
			k.To = min(k.To, d.from+leakTimeouts*x.Timeout)
			isTransient = d.from == k.From
		}

		all[k.Name] = append(all[k.Name], k)
		if !isTransient {
			lasting[k.Name] = append(lasting[k.Name], k)
		}
	}
	return all, lasting
}

// idleWaiters finds the calls that waited for longer than limit while a quorum of their healthy nodes
// had none of the keys.
func (x *Checker) idleWaiters(keys map[string][]history.Key, limit time.Duration) (wrong check.Findings) {
	healthyNodes := x.healthyNodes(0)
	for _, l := range x.Locks {
		for _, free := range x.free(keys[l.Name], limit) {
			for _, i := range l.Calls {
				c := &x.Calls[i]
				s := history.Span{From: max(free.From, c.From), To: min(free.To, c.To)}
				// TryAcquire does not wait, and a call for a set may be waiting for another name.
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
					wrong.Add(idle(c, s, limit))
				}
			}
		}
	}
	wrong.Sort()
	return wrong
}

// maxIdle returns how long a waiter may stay idle while the lock is free.
func (x *Checker) maxIdle() time.Duration { return x.RetryMax + 2*x.Timeout }

// free returns the spans longer than limit during which a quorum of nodes had none of the keys. The
// keys belong to one lock and are sorted by start time.
func (x *Checker) free(keys []history.Key, limit time.Duration) (long []history.Span) {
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

func idle(c *history.Call, s history.Span, limit time.Duration) check.Finding {
	return check.Finding{
		Check: CheckIdle, Name: c.Name, From: s.From, To: s.To, Clients: []int{c.Client},
		Text: fmt.Sprintf("%s waited for %q for %v while a quorum of nodes was free or had only leftover keys, want at most %v",
			history.Owner(c.Client), c.Name, s.Length(), limit),
	}
}
