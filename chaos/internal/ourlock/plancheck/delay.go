package plancheck

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// bareGrants finds grants that the loss guard should have delayed because they had too few extra
// votes beyond a quorum. It reports them even if no other client held the lock. It also counts the
// correctly delayed grants in s.
func (x *Checker) bareGrants(s *Stats) (early check.Findings) {
	if x.lacks(need{x.LossWindow > 0, unused}, x.exact(), x.watched()) {
		return check.Findings{}
	}
	keys, votersOf := x.keysByToken(), x.voters()
	for i := range x.HoldIntervals {
		b := &x.HoldIntervals[i]
		if !b.Grant || x.disrupted.clock[b.Client].Meet(history.Span{From: b.Asked, To: b.From}) {
			continue
		}
		voted, kept := votersOf(b), map[int]bool{}
		previous := map[int]history.Key{} // by node
		for _, k := range keys[b.Token] {
			// Redis expires keys lazily, so a key survives a clock step forward and back if no
			// command accessed it in between.
			if p, ok := previous[k.Node]; ok && p.Over == k.From && x.isStepping(k.Node, k.From) {
				k.From = p.From
			}
			previous[k.Node] = k
			if min(k.To, b.From)-k.From >= x.MinDelay {
				kept[k.Node] = true
			}
		}
		switch {
		case len(voted) >= x.Nodes-x.Quorum+2:
		case len(kept) >= x.Quorum:
			s.Delayed++
		default:
			early.Add(check.Finding{
				Check: CheckBareGrant, Name: b.Name, From: b.Asked, To: b.From, Clients: []int{b.Client}, Tokens: []string{b.Token},
				Text: fmt.Sprintf("%s acquired %q (token %s) with %d of %d nodes, of which only %d had kept its key for %v",
					history.Owner(b.Client), b.Name, check.ShortToken(b.Token), len(voted), x.Nodes, len(kept), x.MinDelay),
			})
		}
	}
	return early
}

// maxDelay returns how long the loss guard may delay an attempt of the call c: the loss window,
// plus one TTL during which the attempt may retry its last extension.
func (x *Checker) maxDelay(c *history.Call) time.Duration {
	if x.LossWindow == 0 {
		return 0
	}
	return x.LossWindow + c.TTL
}

// isStepping reports whether the node's clock is being stepped at the given time. It always returns
// false without the loss guard.
func (x *Checker) isStepping(node int, at time.Duration) bool {
	return x.HasMaskedStep(node, history.Span{From: at, To: at})
}
