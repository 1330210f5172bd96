package nodeset

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/node"
)

// minorityGrace is how long Flush waits for the other nodes once no lock is blocked.
const minorityGrace = time.Second

// Flush repeats the delete of every cleanup task, reconnecting if necessary, until no lock is
// blocked. It takes at most ConnectTimeout. It returns the keys, sorted, that may remain on so many
// nodes that nobody can acquire them.
//
// Once no lock is blocked, each remaining node gets one last try, because the outage may have ended
// for that node too. A dead minority therefore delays Flush only as long as that try takes.
func (s *Set) Flush(ctx context.Context) (blocked []string) {
	ctx, cancel := context.WithTimeout(ctx, s.ConnectTimeout)
	defer cancel()
	defer context.AfterFunc(s.Activity.Closed, cancel)()
	retrying, stopRetrying := context.WithCancel(ctx)
	defer stopRetrying()
	defer context.AfterFunc(retrying, func() { time.AfterFunc(minorityGrace, cancel) })()

	var mu sync.Mutex // guards unconfirmed and blocked
	unconfirmed := make([][]*node.Command, len(s.Members))
	for i, m := range s.Members {
		unconfirmed[i] = m.pendingDeletes(nil)
	}
	review := func() {
		if blocked = s.blockedKeys(unconfirmed); len(blocked) == 0 {
			stopRetrying()
		}
	}
	review()

	var members sync.WaitGroup
	for i, m := range s.Members {
		members.Add(1)
		go func() {
			defer members.Done()
			m.flush(ctx, retrying, func(deletes []*node.Command) {
				mu.Lock()
				defer mu.Unlock()
				unconfirmed[i] = deletes
				review()
			})
		}()
	}
	members.Wait()
	return blocked
}

// blockedKeys returns the sorted keys whose deletes are unconfirmed on more than the spare nodes.
func (s *Set) blockedKeys(unconfirmed [][]*node.Command) (keys []string) {
	copies := map[string]int{} // by value
	for _, c := range slices.Concat(unconfirmed...) {
		copies[c.Value]++
		if copies[c.Value] > s.Spare() {
			keys = append(keys, c.Key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// flush repeats the pending deletes until the node has confirmed them all or ctx ends. When retrying
// ends, it makes one last try. After each try, it reports the deletes that are still unconfirmed.
func (m *Member) flush(ctx, retrying context.Context, report func(unconfirmed []*node.Command)) {
	confirmed := map[string]bool{} // by value
	for backoff := time.Duration(0); ; {
		isLast := retrying.Err() != nil
		if len(m.pendingDeletes(confirmed)) > 0 && m.connect(ctx) == nil {
			m.sendAndConfirm(ctx, confirmed)
		}
		unconfirmed := m.pendingDeletes(confirmed)
		report(unconfirmed)
		if len(unconfirmed) == 0 || isLast || ctx.Err() != nil {
			return
		}
		backoff = nextBackoff(backoff, maxReconnectBackoff)
		select {
		case <-time.After(backoff):
		case <-retrying.Done():
		}
	}
}

// pendingDeletes returns the commands of the cleanup tasks whose values are not in confirmed.
func (m *Member) pendingDeletes(confirmed map[string]bool) []*node.Command {
	now := m.set.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(m.cleanup.deletes(now), func(c *node.Command) bool { return confirmed[c.Value] })
}

// sendAndConfirm sends the pending deletes once, and adds the values that are now gone to confirmed.
func (m *Member) sendAndConfirm(ctx context.Context, confirmed map[string]bool) {
	deletes := m.pendingDeletes(confirmed)
	votes := make([]chan node.Vote, len(deletes))
	for i, c := range deletes {
		votes[i] = make(chan node.Vote, 1)
		m.Send(node.NewRequest(c, m.set.ReplyTimeout, func(a node.Answer) { votes[i] <- a.Vote }))
	}
	for i, c := range deletes {
		select {
		case vote := <-votes[i]:
			confirmed[c.Value] = vote == node.VoteYes || vote.Denies()
		case <-ctx.Done():
			return
		}
	}
}
