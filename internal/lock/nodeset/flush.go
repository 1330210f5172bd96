package nodeset

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/wait"
	"github.com/quorumlock/redlock/node"
)

// minorityGrace is how long Flush waits for the other nodes once no lock is blocked.
const minorityGrace = time.Second

// Flush repeats the delete of every cleanup task, reconnecting if necessary, until no lock is
// blocked. It takes at most ConnectTimeout. It returns the sorted keys that may still block their
// locks; see blockedKeys.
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

	state := &flushState{set: s, onUnblocked: stopRetrying}
	for _, m := range s.Members {
		state.unconfirmed = append(state.unconfirmed, m.pendingDeletes(nil))
	}
	state.review()

	var members sync.WaitGroup
	for i, m := range s.Members {
		members.Go(func() {
			m.flush(ctx, retrying, func(deletes []*node.Command) { state.report(i, deletes) })
			m.awaitRecovery(retrying, state.review)
		})
	}
	members.Wait()
	return state.review()
}

// A flushState tracks which keys block a lock during Flush.
type flushState struct {
	set         *Set
	onUnblocked func()

	mu          sync.Mutex
	unconfirmed [][]*node.Command // each member's deletes; guarded by mu
}

// report records the deletes that member i has not confirmed.
func (f *flushState) report(i int, deletes []*node.Command) {
	f.mu.Lock()
	f.unconfirmed[i] = deletes
	f.mu.Unlock()
	f.review()
}

// review returns the blocked keys, and calls onUnblocked if there are none.
func (f *flushState) review() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	blocked := f.set.blockedKeys(f.unconfirmed)
	if len(blocked) == 0 {
		f.onUnblocked()
	}
	return blocked
}

// blockedKeys returns the sorted keys of the unconfirmed deletes for which no quorum of nodes is free.
// A node is not free if it may still have the key, or if it cannot vote.
func (s *Set) blockedKeys(unconfirmed [][]*node.Command) (keys []string) {
	copies := map[string]Mask{} // by key
	for i, deletes := range unconfirmed {
		for _, c := range deletes {
			copies[c.Key] |= Bit(i)
		}
	}

	for key, unavailable := range copies {
		for i, m := range s.Members {
			if m.cannotGrant(key) {
				unavailable |= Bit(i)
			}
		}
		if unavailable.Len() > s.Spare() {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// cannotGrant reports whether the node's health rules out its vote for key.
func (m *Member) cannotGrant(key string) bool { return m.failure(node.OpAcquire, key).Vote.Failed() }

// awaitRecovery probes the node until it can vote for every blocked key, or ctx ends. Without
// requests, its health would not show that a failure has ended.
func (m *Member) awaitRecovery(ctx context.Context, blockedKeys func() []string) {
	for backoff := time.Duration(0); ctx.Err() == nil; backoff = nextBackoff(backoff, maxReconnectBackoff) {
		keys := blockedKeys()
		i := slices.IndexFunc(keys, m.cannotGrant)
		if i < 0 {
			return
		}

		if wait.For(ctx, backoff) == nil && m.connect(ctx) == nil {
			select {
			case <-m.ask(&node.Command{Op: node.OpLook, Key: keys[i]}):
			case <-ctx.Done():
			}
		}
	}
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
		_ = wait.For(retrying, backoff) // the last try follows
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
	votes := make([]<-chan node.Vote, len(deletes))
	for i, c := range deletes {
		votes[i] = m.ask(c)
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

// ask sends c, and delivers its vote once the node's health reflects the answer.
func (m *Member) ask(c *node.Command) <-chan node.Vote {
	vote := make(chan node.Vote, 1)
	m.Send(m.newRequest(c, func(v node.Vote) { vote <- v }))
	return vote
}
