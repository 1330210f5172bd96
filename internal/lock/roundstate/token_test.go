package roundstate

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// execute runs op on node i.
func (w *world) execute(op node.Op, i int) node.Vote {
	switch had := w.keys.Has(i); {
	case op.Sets() && had:
		return node.VoteForeign
	case op.Sets():
		w.keys |= nodeset.Bit(i)
	case !had:
		return node.VoteAbsent
	case op.Deletes():
		w.keys &^= nodeset.Bit(i)
	}
	return node.VoteYes
}

// tryOutcomes tries all that can happen to c's request to node i next.
func (w *world) tryOutcomes(c *call, i int, try func(func())) {
	p := c.phases[i]
	if p == withdrawn || p == sent {
		try(func() { w.answer(c, i, node.VoteNotSent, ended) })
	}
	if p == sent || p == inFlight {
		try(func() { w.answer(c, i, w.execute(c.Op, i), ended) })
	}
	if p == sent {
		try(func() { w.answer(c, i, node.VoteUnknown, inFlight) })
	}
	if p == inFlight && c.Op.Sets() { // the reply is lost
		try(func() { w.execute(c.Op, i); c.phases[i] = ended })
	}
}

func TestEveryKeyIsDeletedOrLeftToTheCleanup(t *testing.T) {
	set := Plan{Op: node.OpAcquire, Nodes: all}
	for name, plans := range map[string][]Plan{
		"release":  {set, {Op: node.OpRelease, Goal: Release, Nodes: all}},
		"rollback": {set, {Op: node.OpRelease, Goal: Discard, Nodes: all}},
		// Nodes order their requests independently, so one node shows all conflicts of three rounds.
		"extension": {{Op: node.OpAcquire, Nodes: 1}, {Op: node.OpExtend, Nodes: 1}, {Op: node.OpRelease, Nodes: 1}},
		"repair":    {{Op: node.OpAcquire, Nodes: 1}, {Op: node.OpHeal, Nodes: 1}, {Op: node.OpRelease, Nodes: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			w := &world{t: t}
			for i, plan := range plans {
				w.calls[i].Plan, w.calls[i].Need = plan, majority
			}
			first, last := &w.calls[0], &w.calls[len(plans)-1]
			w.token.slots = w.slots[:]
			w.start(first)
			w.explore(func(try func(func())) {
				w.checkDeletion(last)
				if !w.closed && first.woken && first.Won() == (last.Goal == Release) {
					try(func() { w.run(w.token.Retire(nil, first.Won())); w.start(last) })
				}
				if last.woken && last.Pending() != 0 {
					try(func() { w.run(last.Expire(nil, 0)) })
				}
				for k := range plans {
					c := &w.calls[k]
					if !c.started && c != last {
						try(func() { w.start(c) })
					}
					for i := range nodes {
						w.tryOutcomes(c, i, try)
					}
				}
			})
		})
	}
}

func (w *world) checkDeletion(c *call) {
	if !c.started {
		return
	}
	w.check(w.keys&^c.Pending()&^w.cleaning == 0, "a key awaits its delete or the cleanup")
	if c.Goal == Release {
		won, lost := c.Outcome()
		w.check(!lost, "a lock whose keys were intact is not lost")
		w.check(!won || nodes-w.keys.Len() >= majority, "a confirmed release has freed a majority")
	}
}

func TestTheMostUrgentAndThenTheNewestRequestWaitsForABusyNode(t *testing.T) {
	for _, test := range []struct {
		older, newer node.Op
		newerWaits   bool
	}{
		{node.OpExtend, node.OpExtend, true},
		{node.OpHeal, node.OpHeal, true},
		{node.OpExtend, node.OpHeal, true},
		{node.OpHeal, node.OpExtend, false},
		{node.OpHeal, node.OpRelease, true},
	} {
		token := NewToken(1)
		start := func(op node.Op) *Round {
			r := &Round{Plan: Plan{Op: op, Goal: Collect, Need: 1, Nodes: 1, Required: 1}}
			r.Start(nil, &token)
			return r
		}
		current, want, newer := start(node.OpAcquire), start(test.older), start(test.newer)
		if test.newerWaits {
			want = newer
		}
		actions, _ := current.Answer(nil, Answer{Vote: node.VoteYes, Ballot: quorum.Yes})
		assert.Equal(t, Send, actions[0].Kind)
		assert.Same(t, want, actions[0].Round, "%v, then %v", test.older, test.newer)
	}
}

func TestARoundThatYieldsDoesNotReplaceAWaitingRequest(t *testing.T) {
	token := NewToken(1)
	extension := Plan{Op: node.OpExtend, Goal: Check, Need: 1, Nodes: 1}
	current, waiting, yielding := &Round{Plan: extension}, &Round{Plan: extension}, &Round{Plan: extension}
	yielding.Yields = true
	current.Start(nil, &token)
	waiting.Start(nil, &token)

	assert.Equal(t, []Action{yielding.action(Withdraw, 0)}, yielding.Start(nil, &token))
	assert.Same(t, waiting, token.slots[0].next)
}
