package nodeset

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
)

// minorityGrace is how long Flush waits for the other nodes once a quorum is clean.
const minorityGrace = time.Second

// Flush sends the delete of every cleanup task once more, reconnecting if necessary. It takes
// at most ConnectTimeout. It returns the keys, sorted, that may remain on so many nodes that
// nobody can acquire them.
func (s *Set) Flush(ctx context.Context) (blocked []string) {
	ctx, cancel := context.WithTimeout(ctx, s.ConnectTimeout)
	defer cancel()
	results := make(chan []*node.Command, len(s.Members))
	for _, m := range s.Members {
		go func() { results <- m.flush(ctx) }()
	}
	clean, copies := 0, map[string]int{}
	for range s.Members {
		unconfirmed := <-results
		if len(unconfirmed) == 0 {
			if clean++; clean == s.Quorum {
				defer time.AfterFunc(minorityGrace, cancel).Stop()
			}
		}
		for _, c := range unconfirmed {
			if copies[c.Value]++; copies[c.Value] > s.Spare() {
				blocked = append(blocked, c.Key)
			}
		}
	}
	slices.Sort(blocked)
	return slices.Compact(blocked)
}

// flush returns the deletes that the node did not confirm.
func (m *Member) flush(ctx context.Context) []*node.Command {
	now := m.set.Now()
	m.mu.Lock()
	deletes := m.cleanup.deletes(now)
	m.mu.Unlock()
	if len(deletes) == 0 || m.node.Connect(ctx) != nil {
		return deletes
	}
	votes := make([]chan node.Vote, len(deletes))
	for i, c := range deletes {
		votes[i] = make(chan node.Vote, 1)
		m.Send(node.NewRequest(c, m.set.NodeTimeout, func(a node.Answer) { votes[i] <- a.Vote }))
	}
	var unconfirmed []*node.Command
	for i, c := range deletes {
		select {
		case vote := <-votes[i]:
			if vote != node.VoteYes && !vote.Denies() {
				unconfirmed = append(unconfirmed, c)
			}
		case <-ctx.Done():
			return append(unconfirmed, deletes[i:]...)
		}
	}
	return unconfirmed
}
