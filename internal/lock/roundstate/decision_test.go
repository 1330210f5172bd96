package roundstate

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
)

var possibleVotes = []node.Vote{node.VoteYes, node.VoteAbsent, node.VoteForeign, node.VoteError, node.VoteUnknown}

// A verdict is a set of results.
type verdict uint8

const (
	won verdict = 1 << iota
	lost
	neither
)

// verdicts returns the results that are possible once the missing votes have arrived.
func verdicts(goal Goal, votes [nodes]node.Vote) (possible verdict) {
	if i := slices.Index(votes[:], 0); i >= 0 {
		for _, votes[i] = range possibleVotes {
			possible |= verdicts(goal, votes)
		}
		return possible
	}
	count := map[node.Vote]int{}
	for _, v := range votes {
		count[v]++
	}
	switch {
	case count[node.VoteYes] >= majority:
		return won
	case goal == Check && count[node.VoteAbsent]+count[node.VoteForeign] >= majority:
		return lost
	default:
		return neither
	}
}

// exploreVotes tries all answers to one round in every order, as a vote and as a check. visit adds
// events and invariants. settled means that no further answer can change the result.
func exploreVotes(t *testing.T, plan Plan, visit func(w *world, c *call, settled bool, try func(func()))) {
	t.Helper()
	for goal, op := range []node.Op{Vote: node.OpAcquire, Check: node.OpExtend} {
		t.Run(fmt.Sprint(op, plan.Suspects, plan.Deferred), func(t *testing.T) {
			w := &world{t: t}
			c := &w.calls[0]
			c.Plan, w.token.slots = plan, w.slots[:]
			c.Op, c.Goal, c.Need, c.Nodes = op, Goal(goal), majority, all
			w.start(c)
			w.explore(func(try func(func())) {
				possible := verdicts(c.Goal, w.votes)
				isWon, isLost := c.Outcome()
				w.check(isWon == (possible == won), "a round is won by a majority")
				w.check(c.Goal != Check || isLost == (possible == lost), "a key is lost if a majority denies it")
				visit(w, c, possible == won || possible == lost || possible == neither, try)
				for i, p := range c.phases {
					for _, vote := range map[phase][]node.Vote{sent: possibleVotes, withdrawn: {node.VoteNotSent}}[p] {
						try(func() {
							if w.answer(c, i, vote, ended).Counted {
								w.votes[i] = vote
							}
						})
					}
				}
			})
		})
	}
}

func TestARoundIsDecidedExactlyWhenItsResultIsCertain(t *testing.T) {
	exploreVotes(t, Plan{}, func(w *world, c *call, settled bool, try func(func())) {
		w.check(c.woken == settled, "the caller waits until the result is certain, and no longer")
		try(func() { w.run(c.Expire(nil, 0)) })
	})
}

func TestAVoteWaitsForTheWantedVotesOnlyWhileTheyArePossible(t *testing.T) {
	exploreVotes(t, Plan{Want: nodes}, func(w *world, c *call, settled bool, try func(func())) {
		try(func() { w.run(c.AcceptQuorum(nil)) })
		possible := c.Goal == Vote && !c.quorumSuffices && c.Pending() != 0 && c.Yes()|c.Pending() == all
		w.check(c.woken == (settled && !possible), "the caller waits for a unanimous vote until a node fails or denies")
	})
}

func TestOnlyAWonVoteOrCheckWaitsForAnEssentialNode(t *testing.T) {
	exploreVotes(t, Plan{Essential: nodeset.Bit(2)}, func(w *world, c *call, settled bool, _ func(func())) {
		lacking := (c.Goal == Vote || c.Goal == Check) && c.Won() && c.Pending().Has(2)
		w.check(c.woken == (settled && !lacking), "the caller waits for node 2 only after a majority")
	})
}

func TestAnOverdueNodeIsNotAwaitedAloneAfterTheDeadline(t *testing.T) {
	exploreVotes(t, Plan{}, func(w *world, c *call, settled bool, try func(func())) {
		w.check(c.woken == (settled || c.expired && c.Pending()&^nodeset.Bit(2) == 0), "only node 2 is cut off")
		try(func() { w.run(c.Expire(nil, nodeset.Bit(2))) })
	})
}

func TestASuspectIsAwaitedOnlyAsAFallbackThatCanCompleteTheQuorum(t *testing.T) {
	suspect := nodeset.Bit(2)
	for _, plan := range []Plan{{}, {Fallback: true}, {Fallback: true, Deferred: suspect}} {
		plan.Suspects = suspect
		exploreVotes(t, plan, func(w *world, c *call, settled bool, try func(func())) {
			needed := plan.Fallback && verdicts(c.Goal, w.votes)&won != 0
			w.check(c.woken == (settled || c.Pending()&^suspect == 0 && !needed), "the caller waits only for a needed suspect")
			w.check(c.Pending() != suspect || c.phases[2] != unsent || c.contending, "the last node is asked or withdrawn")
			try(func() { w.run(c.AskSuspects(nil)) })
		})
	}
}

func TestCancellationWakesTheCallerInEveryState(t *testing.T) {
	plan := Plan{Fallback: true, Suspects: nodeset.Bit(2), Deferred: nodeset.Bit(2)}
	exploreVotes(t, plan, func(w *world, c *call, _ bool, try func(func())) {
		try(func() { w.run(c.AskSuspects(nil)) })
		try(func() {
			w.run(c.Cancel(nil))
			w.check(c.woken, "cancellation decides the round")
		})
	})
}
