package check

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
)

// Skips are the calls that ended because another client held the lock.
type Skips struct {
	Held   int // calls that ended with "held"
	Groups int // groups of clients that tried for a free lock together and could be judged
	Wrong  Findings
}

// Skip looks for clients that were refused without a reason. A call that fails with class
// "held" names an owner, which must have held the lock at some time during the call, or might
// have: it believed that it held it, its acquisition or release was under way, or nodes may
// have kept a key of it. How long nodes may keep a key is known
//   - from the nodes, if the history is Watched: from Kept to Deleted, to the next key of that
//     name, or to Until;
//   - otherwise from the TTL: for the longest TTL in use on the slowest clock and NodeTimeout,
//     after the call failed or the belief ended, or after the end of a fault of nodes that
//     acted at that time, since it may deliver messages late.
//
// A client that names itself must mean another lock of its own, or one of an earlier
// incarnation: a key that its own failed attempt left behind is an orphan and has no holder.
// The client can only fail to know such a key if the network may duplicate messages, or delay
// them for longer than the client looks for orphans.
//
// If several clients begin within NodeTimeout to try for a free lock without waiting, one of
// them must get it: they must not all name each other as the holder. This is judged if the
// network is reliable, no fault acts, the restart guard excludes no node, and no other call
// begins before all of them have ended;
// in real time only if all of them failed with "held", because a busy machine may exceed any
// timeout.
func Skip(h *history.History) Skips { return newIndex(h).skip() }

func (x *index) skip() Skips {
	nodeFaults := x.nodeFaults()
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
			if c.Outcome != history.Refused || c.Class != history.IsHeld {
				continue
			}
			s.Held++
			holder, known := clients[c.Holder]
			var why string
			switch {
			case c.Holder == "":
				why = "an unnamed client holds it"
			case !known:
				why = fmt.Sprintf("%q holds it, but that owner is not part of this run", c.Holder)
			case holder == c.Client && !m.excuses(x, i, nodeFaults):
				why = "it holds the lock itself, but it neither held the lock nor had another call in progress"
			case holder != c.Client && !m.had(holder, c.Span):
				why = fmt.Sprintf("%s holds it, but that client cannot have held it during the call", c.Holder)
			default:
				continue
			}
			s.Wrong.add(func() Finding {
				return Finding{
					Check: CheckSkip, Name: n.Name, From: c.From, To: c.To, Clients: []int{c.Client, holder},
					Text: fmt.Sprintf("%s was refused %q because %s", history.Owner(c.Client), n.Name, why),
				}
			})
		}
		x.together(n, m, nodeFaults, &s)
	}
	s.Wrong.sort()
	return s
}
