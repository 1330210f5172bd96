package redlock

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/internal/redisnode"
	"github.com/quorumlock/redlock/internal/wait"
	"github.com/quorumlock/redlock/node"
)

// In a Sentinel failover, the former master confirms extensions that its successor never receives.
// The successor's keys would then expire while their locks are still valid.

const (
	// maxConfirmations limits the concurrent confirmations after a failover. Early repairs have a
	// separate limit of the same size.
	maxConfirmations = 256

	// The backoff after failed confirmations doubles between these values. It must stay short, because
	// the client does not know when the successor's keys expire.
	minConfirmPause = 100 * time.Millisecond
	maxConfirmPause = time.Second
)

// watchMasters makes the client confirm its locks whenever one of nodes gets a new master.
func (c *Client) watchMasters(nodes []node.Node) {
	for _, n := range nodes {
		if n, ok := n.(*redisnode.Node); ok {
			n.WatchMaster(c.confirmLocks)
			c.redisNodes = append(c.redisNodes, n)
		}
	}
}

// confirmLocks runs until each held lock is confirmed or has ended. A new master can refuse writes
// for longer than Options.RetryFor, so that option does not apply. Shutdown neither interrupts
// confirmLocks nor waits for it.
func (c *Client) confirmLocks() {
	ctx, cancel := context.WithCancel(c.nodes.Activity.Closed)
	defer cancel()
	if cancelPrevious := c.cancelConfirmation.Swap(&cancel); cancelPrevious != nil {
		(*cancelPrevious)() // this call covers the locks that an earlier failover has left unconfirmed
	}

	pending := c.heldByEnd()
	for pause := minConfirmPause; ; pause = min(2*pause, maxConfirmPause) {
		pending = confirmEach(ctx, pending)
		if len(pending) == 0 || wait.For(ctx, pause) != nil {
			return
		}
	}
}

// heldByEnd returns the held locks in the order in which they end.
func (c *Client) heldByEnd() []*Lock {
	locks := c.held()
	ends := make(map[*Lock]time.Duration, len(locks))
	for _, l := range locks {
		ends[l] = l.state().End
	}
	slices.SortFunc(locks, func(a, b *Lock) int { return cmp.Compare(ends[a], ends[b]) })
	return locks
}

// confirmEach tries once to confirm each lock, and returns the locks that need another try.
func confirmEach(ctx context.Context, locks []*Lock) (pending []*Lock) {
	errs := make([]error, len(locks))
	var group errgroup.Group
	group.SetLimit(maxConfirmations)
	for i, l := range locks {
		group.Go(func() error {
			errs[i] = l.confirmAfterFailover(ctx)
			return nil
		})
	}
	_ = group.Wait() // the results are in errs

	for i, l := range locks {
		if errs[i] != nil && l.Err() == nil {
			pending = append(pending, l)
		}
	}
	return pending
}

// confirmAfterFailover confirms the lock once no extension is running.
func (l *Lock) confirmAfterFailover(ctx context.Context) error {
	semaphore := l.joinExtenders()
	defer l.leaveExtenders()
	semaphore <- struct{}{} // a running extension may still succeed on the former master
	defer func() { <-semaphore }()
	if err := ctx.Err(); err != nil {
		return err
	}
	return l.confirm(ctx)
}
