package plancheck

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/liveness"
)

// redial is how often go-redis retries a node that was down.
const redial = time.Second

// Progress is the result of the liveness check.
type Progress struct {
	Healed   int           // lock names that were requested after the faults ended
	Recovery time.Duration // the longest wait for a name's first grant after the faults ended
	Crashes  int           // crashes of a holder after which another call requested the lock
	Judged   int           // the number of those crashes that no other fault overlapped
	Stuck    check.Findings
}

// Liveness finds locks that were requested and free, but not granted.
//
// A lock counts as requested during every call, and during gaps of up to Bound between two calls,
// because clients may poll. It is stuck while it is requested and has no holder. It must not be
// stuck
//   - after the faults have ended (Healed) for longer than the sum of the longest TTL on the
//     slowest clock (a key delivered as the faults end may live that long), one second (go-redis
//     dials once per second) and Bound;
//   - after its holder's crash for longer than the lock's TTL on the slowest clock plus Bound. This
//     applies only if no other fault is active between the crash and the grant or that limit.
//
// With the restart guard, neither limit ends earlier than Bound after a quorum of nodes is old
// enough to vote. The loss guard adds nothing, because healthy nodes supply the extra vote.
//
// A call for a lock set may hold a name, or leave it free, while it waits for another name.
// [Checker.Deadlocks] checks those times instead.
func (x *Checker) Liveness() Progress {
	var p Progress
	nodeFaults := x.NodeFaults()
	clientFaults, faultsOf := x.clientFaults()
	// quiet reports whether no node and no other client had a fault.
	quiet := func(client int, s history.Span) bool {
		return !nodeFaults.Meet(s) && clientFaults.Count(s) == faultsOf[client].Count(s)
	}
	for _, n := range x.Locks {
		healed := false
		for _, s := range liveness.Stretches(x.Intervals, n, x.Bound) {
			if x.setWaitsDuring(n, s.Span) {
				continue
			}
			if x.Healed >= 0 && s.To > x.Healed {
				healed = true
				x.afterHealing(n, s, &p)
			}
			if s.After != nil && s.After.Ended == history.Crash {
				x.afterCrash(n, s, quiet, &p)
			}
		}
		if healed {
			p.Healed++
		}
	}
	p.Stuck.Sort()
	return p
}

// afterHealing checks how long a requested lock stayed free after the faults had ended.
func (x *Checker) afterHealing(n *history.Lock, s liveness.Stretch, p *Progress) {
	s.From = max(s.From, x.Healed)
	if s.FirstAfterFaults {
		p.Recovery = max(p.Recovery, s.Length())
	}
	if limit := max(x.lease()+redial, x.quorumVotesAt(s.From)-s.From) + x.Bound; s.Length() > limit {
		p.Stuck.Add(stuck(n.Name, s.Span, nil, fmt.Sprintf("after the faults ended, want a grant within %v", limit)))
	}
}

// afterCrash checks how long a requested lock stayed free after its holder had crashed.
func (x *Checker) afterCrash(n *history.Lock, s liveness.Stretch, quiet func(client int, s history.Span) bool, p *Progress) {
	b := s.After
	if s.FirstAfterHold {
		p.Crashes++
	}
	ttl := b.TTL
	if ttl == 0 || b.Extended {
		ttl = x.MaxTTL // the TTL of the acquisition or extension is unknown
	}
	limit := max(b.To+x.withDrift(ttl), x.quorumVotesAt(s.From)) + x.Bound
	if !quiet(b.Client, history.Span{From: b.To, To: min(limit, s.To)}) {
		return
	}
	if s.FirstAfterHold {
		p.Judged++
	}
	if s.To > limit {
		p.Stuck.Add(stuck(n.Name, s.Span, b, fmt.Sprintf("after %s crashed, want it free by %v", history.Owner(b.Client), limit)))
	}
}

func stuck(name string, s history.Span, b *history.HoldInterval, text string) check.Finding {
	f := check.Finding{
		Check: check.CheckLiveness, Name: name, From: s.From, To: s.To,
		Text: fmt.Sprintf("%q was requested and free for %v, but not granted, %s", name, s.To-s.From, text),
	}
	if b != nil {
		f.Clients, f.Tokens = []int{b.Client}, []string{b.Token}
	}
	return f
}
