package plancheck

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// YoungVotes finds grants that relied on a node that the restart guard should have excluded. Before
// every grant, a quorum of nodes must have stored the lock's key at a time when their real uptime
// was at least Header.MinUptime. That includes handoffs and grants to queued waiters.
//
// Unlike the overlap check, this check needs no second client to hold the lock at the right moment.
// It needs simulated time and Header.Watched.
func (x *Checker) YoungVotes() (wrong check.Findings) {
	if x.lacks(x.exact(), x.watched(), x.guardedRestart()) {
		return check.Findings{}
	}
	votersOf := x.voters()
	for i := range x.HoldIntervals {
		b := &x.HoldIntervals[i]
		voters := votersOf(b)
		if b.Grant && len(voters) < x.Quorum {
			wrong.Add(check.Finding{
				Check: CheckYoungVote, Name: b.Name, From: b.Asked, To: b.From, Clients: []int{b.Client}, Tokens: []string{b.Token},
				Text: fmt.Sprintf("%s was granted %q (token %s) at %v, but only %d nodes with an uptime of at least %v had stored its key, want %d",
					history.Owner(b.Client), b.Name, check.ShortToken(b.Token), b.From, len(voters), x.MinUptime, x.Quorum),
			})
		}
	}
	return wrong
}

// voters returns a function that lists the nodes that stored a lock's key before its grant, at a
// time when the restart guard allowed them to vote.
func (x *Checker) voters() func(*history.HoldInterval) map[int]bool {
	votes := map[string][]*history.Event{} // by token
	for i := range x.Events {
		e := &x.Events[i]
		isLoss := e.Until != 0 && e.Until <= e.At
		if e.Kind == history.Kept && !isLoss && !x.isYoung(e.Node, e.At) {
			votes[e.Token] = append(votes[e.Token], e)
		}
	}
	return func(b *history.HoldInterval) map[int]bool {
		voters := map[int]bool{}
		for _, e := range votes[b.Token] {
			if e.At <= b.From {
				voters[e.Node] = true
			}
		}
		return voters
	}
}
