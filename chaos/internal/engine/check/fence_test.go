package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// wall sets the client's wall clock time at the start of the attempt, on the last event.
func (s *story) wall(micros int64) *story {
	s.Events[len(s.Events)-1].Wall = micros
	return s
}

// fence sets the fencing token of the last event.
func (s *story) fence(n int64) *story {
	s.Events[len(s.Events)-1].Fence = n
	return s
}

// refused marks the last event as rejected by the fenced store, which had already seen the given
// fencing token.
func (s *story) refused(have int64) *story {
	s.Events[len(s.Events)-1].Have = have
	return s
}

// raised adds a call of RaiseFence(7) by client 1 that lasts from 0 to 5 ms.
func (s *story) raised() *story {
	return s.then(5, history.Event{Kind: history.Raised, Client: 1, Name: s.name, Fence: 7})
}

// held adds the events of a client that acquires the lock, holds it for 5 ms and releases it.
func (s *story) held(at, client int, token string, fence int64) *story {
	return s.asks(at, client).holds(at+5, client, token, at+100).fence(fence).releases(at+10, client, token)
}

// forgets adds a flush of each node, which erases its keys and its fencing counters.
func (s *story) forgets(at int, nodes ...int) *story {
	for _, node := range nodes {
		s.fault(at, "flush", node, 0).heals(at, "flush", node, 0)
	}
	return s
}

func losesCounters(h *history.Header) { h.Forget = []string{"flush"} }

func outOfModel(h *history.Header) { h.Class = history.OutOfModel }

func TestFencingTokensMustIncreaseWhileA5Holds(t *testing.T) {
	withCounterLoss := func() *story { return newStory().with(losesCounters) }
	for _, test := range []struct {
		story        string
		wrong, small int
		s            *story
	}{
		{"one after the other", 0, 0, newStory().held(0, 1, "a", 5).held(20, 2, "b", 6)},
		{"a smaller one later", 1, 0, newStory().held(0, 1, "a", 5).held(20, 2, "b", 4)},
		{"smaller than one long before", 1, 0, newStory().held(0, 1, "a", 5).held(20, 2, "b", 6).held(40, 1, "c", 7).held(60, 3, "d", 5)},
		{"of another lock", 0, 0, newStory().held(0, 1, "a", 5).otherLock().held(20, 2, "b", 4)},
		{"without fences", 0, 0, newStory().held(0, 1, "a", 0).held(20, 2, "b", 0)},

		// Tokens must be ordered and unique even if mutual exclusion fails.
		{"out of model", 1, 0, newStory().with(outOfModel).held(0, 1, "a", 5).held(20, 2, "b", 4)},
		{"two holders that asked at one time", 0, 0, newStory().with(outOfModel).asks(0, 1).asks(0, 2).
			holds(5, 1, "a", 100).fence(5).holds(6, 2, "b", 100).fence(4)},
		{"two holders with one fence", 1, 0, newStory().with(outOfModel).asks(0, 1).asks(0, 2).
			holds(5, 1, "a", 100).fence(5).holds(6, 2, "b", 100).fence(5)},

		// While the assumptions hold, the later holder needs the larger token, even if it called
		// first.
		{"asked first and held later", 0, 0, newStory().asks(0, 2).held(1, 1, "a", 5).holds(20, 2, "b", 100).fence(6)},
		{"asked first and held later with a smaller one", 1, 0, newStory().asks(0, 2).held(1, 1, "a", 5).holds(20, 2, "b", 100).fence(4)},
		{"the same out of model", 0, 0, newStory().with(outOfModel).asks(0, 2).held(1, 1, "a", 5).holds(20, 2, "b", 100).fence(4)},
		{"stopped until after the end of its lock", 0, 0, newStory().asks(0, 2).held(1, 1, "a", 5).holds(200, 2, "b", 150).fence(4)},

		// Two quorums of five nodes may share only one node, so a single data loss can break A5.
		{"a node forgot between them", 0, 1, withCounterLoss().held(0, 1, "a", 5).forgets(15, 3).held(20, 2, "b", 4)},
		{"a node forgot during the later one", 0, 1, withCounterLoss().held(0, 1, "a", 5).forgets(22, 3).held(20, 2, "b", 4).inOrder()},
		{"a node forgot before both", 1, 0, withCounterLoss().forgets(1, 3).held(10, 1, "a", 5).held(30, 2, "b", 4)},
		{"a node forgot after both", 1, 0, withCounterLoss().held(0, 1, "a", 5).held(20, 2, "b", 4).forgets(40, 3)},
		{"a node lost what are no counters", 1, 0, newStory().held(0, 1, "a", 5).forgets(15, 3).held(20, 2, "b", 4)},
		{"of four a node forgot", 1, 0, withCounterLoss().with(func(h *history.Header) { h.Nodes = 4 }).
			held(0, 1, "a", 5).forgets(15, 3).held(20, 2, "b", 4)},
		{"the same one after a node forgot", 0, 1, withCounterLoss().held(0, 1, "a", 5).forgets(15, 3).held(20, 2, "b", 5)},
		{"two quorums without a common node", 0, 1, newStory().with(func(h *history.Header) { h.Quorum = 2 }).held(0, 1, "a", 5).held(20, 2, "b", 4)},

		// After a loss of counters, A5 still holds if the later client's clock is ahead of the
		// token.
		{"all forgot, and the clock was ahead", 1, 0, withCounterLoss().held(0, 1, "a", 5).forgets(15, 1, 2, 3, 4, 5).
			asks(20, 2).holds(25, 2, "b", 100).fence(4).wall(6)},
		{"all forgot, and the clock was behind", 0, 1, withCounterLoss().held(0, 1, "a", 5).forgets(15, 1, 2, 3, 4, 5).
			asks(20, 2).holds(25, 2, "b", 100).fence(4).wall(5)},

		// A5 also holds if enough nodes issued the token and kept it, or got it back through a
		// repair.
		{"enough others gave the number", 1, 0, withCounterLoss().asks(0, 1).keeps(1, 1, 1, "a", 100).fence(5).keeps(1, 2, 1, "a", 100).fence(5).
			keeps(1, 4, 1, "a", 100).fence(5).holds(5, 1, "a", 100).fence(5).releases(10, 1, "a").forgets(15, 3).held(20, 2, "b", 4)},
		{"others gave a smaller one", 0, 1, withCounterLoss().asks(0, 1).keeps(1, 1, 1, "a", 100).fence(5).keeps(1, 2, 1, "a", 100).fence(5).
			keeps(1, 4, 1, "a", 100).fence(4).holds(5, 1, "a", 100).fence(5).releases(10, 1, "a").forgets(15, 3).held(20, 2, "b", 4)},
		{"a node that forgot was given the key again", 1, 0, keySetAfterLoss(history.AHeal)},
		{"a node that forgot has the key of another attempt", 0, 1, keySetAfterLoss("")},
		{"a third client restored the counter before the token was issued", 1, 0, delayedAfterLoss(true)},
		{"a third client restored the counter during the delay", 0, 1, delayedAfterLoss(false)},

		{"more than RaiseFence named", 0, 0, newStory().raised().held(10, 2, "b", 8)},
		{"as much as RaiseFence named", 1, 0, newStory().raised().held(10, 2, "b", 7)},
		{"asked for before RaiseFence returned", 0, 0, newStory().asks(0, 2).raised().holds(10, 2, "b", 100).fence(6)},
		{"RaiseFence, and then a node forgot", 0, 1, withCounterLoss().raised().forgets(6, 1).held(10, 2, "b", 6)},
	} {
		t.Run(test.story, func(t *testing.T) {
			n := check.Fences(&test.s.History)
			require.Equal(t, test.wrong, n.Wrong.Count, "%v\n%v", test.s, n.Wrong.List)
			require.Equal(t, test.small, n.Small.Count, "%v", test.s)
		})
	}
}

// keySetAfterLoss returns a history in which nodes 1 to 3 issue the token 5. Node 3 then loses its
// counter and stores the lock's key again, in an event with the given Text. A later lock gets the
// token 4.
func keySetAfterLoss(how string) *story {
	s := newStory().with(losesCounters).asks(0, 1)
	for node := 1; node <= 3; node++ {
		s.keeps(1, node, 1, "a", 100).fence(5)
	}
	s.holds(5, 1, "a", 100).fence(5).forgets(6, 3).keeps(8, 3, 1, "a", 100)
	s.Events[len(s.Events)-1].Text = how
	return s.releases(10, 1, "a").held(20, 2, "b", 4)
}

// delayedAfterLoss returns a history in which nodes 1 to 3 issue the token 5. Node 3 loses its
// counter, and nodes 3 to 5 issue the token 4 to a lock that is delayed. Node 3 also issues the
// token 6, before the token 4 if earlier is set, and otherwise after it.
func delayedAfterLoss(earlier bool) *story {
	s := newStory().with(losesCounters).asks(0, 1).asks(0, 2)
	for node := 1; node <= 3; node++ {
		s.keeps(1, node, 1, "a", 100).fence(5)
	}
	s.holds(5, 1, "a", 100).fence(5).forgets(6, 3).releases(10, 1, "a")
	if earlier {
		s.keeps(15, 3, 3, "c", 100).fence(6)
	}
	for node := 3; node <= 5; node++ {
		s.keeps(20, node, 2, "b", 100).fence(4)
	}
	if !earlier {
		s.keeps(25, 3, 3, "c", 100).fence(6)
	}
	return s.holds(30, 2, "b", 100).fence(4)
}

func TestAFencedStoreMustNotLoseUpdates(t *testing.T) {
	two := func() *story {
		return newStory().with(outOfModel).asks(0, 1).asks(0, 2).holds(1, 1, "a", 100).fence(5).holds(2, 2, "b", 100).fence(6)
	}
	for _, test := range []struct {
		story                string
		refused, lost, wrong int
		s                    *story
	}{
		{"the older holder is refused", 1, 0, 0, two().looks(3, 1, "a", 3).fence(5).looks(4, 2, "b", 4).fence(6).
			writes(5, 1, "a", 100, 1, 0).fence(5).refused(6).writes(6, 2, "b", 100, 2, 0).fence(6)},
		{"it is not", 0, 1, 1, two().looks(3, 1, "a", 3).fence(5).looks(4, 2, "b", 4).fence(6).
			writes(5, 1, "a", 100, 1, 0).fence(5).writes(6, 2, "b", 100, 2, 0).fence(6)},
		{"one holder writes twice", 0, 0, 0, two().looks(3, 1, "a", 3).fence(5).writes(4, 1, "a", 100, 1, 0).fence(5).
			looks(4, 1, "a", 4).fence(5).writes(5, 1, "a", 100, 2, 1).fence(5)},
		{"locks without fences", 0, 0, 0, two().looks(3, 1, "a", 3).looks(4, 2, "b", 4).writes(5, 1, "a", 100, 1, 0).writes(6, 2, "b", 100, 2, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			n := check.Fences(&test.s.History)
			require.Equal(t, test.refused, n.Refused, "%v", test.s)
			require.Equal(t, test.lost, n.Lost, "%v", test.s)
			require.Equal(t, test.wrong, n.Wrong.Count, "%v", n.Wrong.List)
		})
	}
}

func TestAWrongFenceNamesBothLocks(t *testing.T) {
	s := newStory().held(0, 1, "a", 5).held(20, 2, "b", 4)
	f := check.Fences(&s.History).Wrong.List[0]
	require.Equal(t, []int{2, 1}, f.Clients)
	require.Equal(t, []string{"b", "a"}, f.Tokens)
	require.Equal(t, `client-2 acquired "job" with fencing token 4, and client-1 had token 5: the later request must get the larger token`, f.Text)
}

// A token that is too small because A5 is broken is an expected violation. A token that is too
// small although A5 holds fails the run, whichever other assumption the plan breaks.
func TestOnlyABrokenA5ExcusesASmallFencingToken(t *testing.T) {
	broken := newStory().with(outOfModel).with(losesCounters)
	require.Equal(t, check.UnsafeDetected, check.Judge(&broken.held(0, 1, "a", 5).forgets(15, 1).held(20, 2, "b", 4).ends(30, 0).History, history.Floors{}).Verdict)
	wrong := newStory().with(outOfModel).held(0, 1, "a", 5).held(20, 2, "b", 4).ends(30, 0)
	require.Equal(t, check.Violation, check.Judge(&wrong.History, history.Floors{}).Verdict)
}
