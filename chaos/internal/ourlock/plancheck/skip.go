package plancheck

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Skips is the result of [Checker.Skip].
type Skips struct {
	Held   int // calls that failed with class "held"
	Groups int // checked groups of clients that raced for a free lock
	Wrong  check.Findings
}

// Skip finds clients that were wrongly refused a lock. A call that fails with class "held", or
// because it could not confirm a holder, names an owner. That owner must have held the lock at some
// time during the call, or might have: it heldUntil that it held the lock, its acquisition or
// release was in progress, or nodes may have kept its key. The lifetime of a key is known
//   - from the key events, if Header.Watched is set: a key lasts until it is deleted, is replaced
//     or expires;
//   - otherwise from the TTL: the longest TTL on the slowest clock plus NodeTimeout, counted from
//     the failure of the call, the end of the hold interval, or the end of a node fault that was
//     active then and may deliver messages late.
//
// A call that ran out of time need not name the holder, because a node can make a client wait in its
// queue without showing a value. Some client must then meet the same condition. Such a call may also
// name a holder from the wait of a local caller ahead of it.
//
// A client may name itself as the holder only because of another lock or call of its own, including
// one from before a crash. A key left by its own failed attempt is an orphan and has no holder. The
// client may fail to recognize such a key only if the network can duplicate messages, or delay them
// for longer than the client tracks orphans.
//
// If several clients try for a free lock within NodeTimeout of each other without waiting, one of
// them must acquire it. This applies if the network is reliable, no fault is active, the restart
// guard excludes no node, and no other call begins before all of them have ended. In real time it
// applies only if all of them failed with "held", because a busy machine may exceed any timeout.
func (x *Checker) Skip() Skips {
	nodeFaults := x.NodeFaults()
	clients := map[string]int{}
	for i := 1; i <= min(x.Clients, 1<<16); i++ {
		clients[history.Owner(i)] = i
	}
	for i := range x.Calls {
		if c := x.Calls[i].Client; clients[history.Owner(c)] == 0 {
			clients[history.Owner(c)] = c
		}
	}
	var s Skips
	kept := x.kept()
	for _, n := range x.Locks {
		m := x.claims(n, nodeFaults, kept[n.Name])
		for _, i := range n.Calls {
			c := &x.Calls[i]
			if c.Outcome != history.Refused || c.Class != history.IsHeld && c.Holder == "" {
				continue
			}
			if c.Class == history.IsHeld {
				s.Held++
			}
			holder, known := clients[c.Holder]
			var why string
			switch {
			case c.Holder == "" && x.wasInterrupted(c):
				if m.otherHad(c.Client, c.Span) || m.mayBeOwnHolder(x, i, nodeFaults) {
					continue
				}
				why = "it is held, but no client can have held it during the call"
			case c.Holder == "":
				why = "an unnamed client holds it"
			case !known:
				why = fmt.Sprintf("%q holds it, but that owner is not part of this run", c.Holder)
			case holder == c.Client && !m.mayBeOwnHolder(x, i, nodeFaults):
				why = "it holds the lock itself, but it neither held the lock nor had another call in progress"
			case holder != c.Client && !m.had(holder, x.evidenceSpan(n, c)):
				why = fmt.Sprintf("%s holds it, but that client cannot have held it during the call", c.Holder)
			default:
				continue
			}
			s.Wrong.Add(check.Finding{
				Check: CheckSkip, Name: n.Name, From: c.From, To: c.To, Clients: []int{c.Client, holder},
				Text: fmt.Sprintf("%s was refused %q because %s", history.Owner(c.Client), n.Name, why),
			})
		}
		x.checkContenders(n, m, nodeFaults, &s)
	}
	s.Wrong.Sort()
	return s
}
