package redlock

import (
	"cmp"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/internal/redisnode"
	"github.com/quorumlock/redlock/node"
)

// In a Sentinel failover, the former master confirms extensions that its successor never receives.
// The successor's keys would then expire while their locks are still valid.

// maxConfirmations limits the concurrent extensions that follow a failover.
const maxConfirmations = 256

// watchMasters makes the client confirm its locks whenever one of nodes gets a new master.
func (c *Client) watchMasters(nodes []node.Node) {
	for _, n := range nodes {
		if n, ok := n.(*redisnode.Node); ok {
			n.WatchMaster(c.confirmLocks)
			c.redisNodes = append(c.redisNodes, n)
		}
	}
}

// confirmLocks confirms all held locks, in the order in which they end.
func (c *Client) confirmLocks() {
	locks := c.held()
	ends := make(map[*Lock]time.Duration, len(locks))
	for _, l := range locks {
		ends[l] = l.state().End
	}
	slices.SortFunc(locks, func(a, b *Lock) int { return cmp.Compare(ends[a], ends[b]) })

	var group errgroup.Group
	group.SetLimit(maxConfirmations)
	for _, l := range locks {
		group.Go(l.confirm)
	}
	_ = group.Wait() // each lock records its own failure
}

// confirm extends the lock's keys to the end of its current validity, or ends the lock if they are
// gone. It does not prolong the lock, so it does not affect the keep-alive schedule or its limits.
func (l *Lock) confirm() error {
	semaphore := l.joinExtenders()
	defer l.leaveExtenders()
	semaphore <- struct{}{} // a running extension may still succeed on the former master
	defer func() { <-semaphore }()

	state := l.state()
	terms, err := l.opts.terms(state.TTL)
	if err != nil {
		return err
	}
	terms.Limit = state.End
	return l.extend(l.key.Context(), terms, true)
}
