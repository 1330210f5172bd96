package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
)

func TestFencingTokensMustIncreaseWhileA5Holds(t *testing.T) {
	withCounterLoss := func() *story.Story { return story.New().With(story.LosesCounters) }
	for _, test := range []struct {
		story        string
		wrong, small int
		s            *story.Story
	}{
		{"one after the other", 0, 0, story.New().Held(0, 1, "a", 5).Held(20, 2, "b", 6)},
		{"a smaller one later", 1, 0, story.New().Held(0, 1, "a", 5).Held(20, 2, "b", 4)},
		{"smaller than one long before", 1, 0, story.New().Held(0, 1, "a", 5).Held(20, 2, "b", 6).Held(40, 1, "c", 7).Held(60, 3, "d", 5)},
		{"of another lock", 0, 0, story.New().Held(0, 1, "a", 5).OtherLock().Held(20, 2, "b", 4)},
		{"without fences", 0, 0, story.New().Held(0, 1, "a", 0).Held(20, 2, "b", 0)},

		// Tokens must be ordered and unique even if mutual exclusion fails.
		{"out of model", 1, 0, story.New().With(story.OutOfModel).Held(0, 1, "a", 5).Held(20, 2, "b", 4)},
		{"two holders that asked at one time", 0, 0, story.New().With(story.OutOfModel).Asks(0, 1).Asks(0, 2).
			Holds(5, 1, "a", 100).Fence(5).Holds(6, 2, "b", 100).Fence(4)},
		{"two holders with one fence", 1, 0, story.New().With(story.OutOfModel).Asks(0, 1).Asks(0, 2).
			Holds(5, 1, "a", 100).Fence(5).Holds(6, 2, "b", 100).Fence(5)},

		// While the assumptions hold, the later holder needs the larger token, even if it called
		// first.
		{"asked first and held later", 0, 0, story.New().Asks(0, 2).Held(1, 1, "a", 5).Holds(20, 2, "b", 100).Fence(6)},
		{"asked first and held later with a smaller one", 1, 0, story.New().Asks(0, 2).Held(1, 1, "a", 5).Holds(20, 2, "b", 100).Fence(4)},
		{"the same out of model", 0, 0, story.New().With(story.OutOfModel).Asks(0, 2).Held(1, 1, "a", 5).Holds(20, 2, "b", 100).Fence(4)},
		{"stopped until after the end of its lock", 0, 0, story.New().Asks(0, 2).Held(1, 1, "a", 5).Holds(200, 2, "b", 150).Fence(4)},

		// Two quorums of five nodes may share only one node, so a single data loss can break A5.
		{"a node forgot between them", 0, 1, withCounterLoss().Held(0, 1, "a", 5).Forgets(15, 3).Held(20, 2, "b", 4)},
		{"a node forgot during the later one", 0, 1, withCounterLoss().Held(0, 1, "a", 5).Forgets(22, 3).Held(20, 2, "b", 4).InOrder()},
		{"a node forgot before both", 1, 0, withCounterLoss().Forgets(1, 3).Held(10, 1, "a", 5).Held(30, 2, "b", 4)},
		{"a node forgot after both", 1, 0, withCounterLoss().Held(0, 1, "a", 5).Held(20, 2, "b", 4).Forgets(40, 3)},
		{"a node lost what are no counters", 1, 0, story.New().Held(0, 1, "a", 5).Forgets(15, 3).Held(20, 2, "b", 4)},
		{"of four a node forgot", 1, 0, withCounterLoss().With(func(h *history.Header) { h.Nodes = 4 }).
			Held(0, 1, "a", 5).Forgets(15, 3).Held(20, 2, "b", 4)},
		{"the same one after a node forgot", 0, 1, withCounterLoss().Held(0, 1, "a", 5).Forgets(15, 3).Held(20, 2, "b", 5)},
		{"two quorums without a common node", 0, 1, story.New().With(func(h *history.Header) { h.Quorum = 2 }).Held(0, 1, "a", 5).Held(20, 2, "b", 4)},

		// After a loss of counters, A5 still holds if the later client's clock is ahead of the
		// token.
		{"all forgot, and the clock was ahead", 1, 0, withCounterLoss().Held(0, 1, "a", 5).Forgets(15, 1, 2, 3, 4, 5).
			Asks(20, 2).Holds(25, 2, "b", 100).Fence(4).Wall(6)},
		{"all forgot, and the clock was behind", 0, 1, withCounterLoss().Held(0, 1, "a", 5).Forgets(15, 1, 2, 3, 4, 5).
			Asks(20, 2).Holds(25, 2, "b", 100).Fence(4).Wall(5)},

		// A5 also holds if enough nodes issued the token and kept it, or got it back through a
		// repair.
		{"enough others gave the number", 1, 0, withCounterLoss().Asks(0, 1).Keeps(1, 1, 1, "a", 100).Fence(5).Keeps(1, 2, 1, "a", 100).Fence(5).
			Keeps(1, 4, 1, "a", 100).Fence(5).Holds(5, 1, "a", 100).Fence(5).Releases(10, 1, "a").Forgets(15, 3).Held(20, 2, "b", 4)},
		{"others gave a smaller one", 0, 1, withCounterLoss().Asks(0, 1).Keeps(1, 1, 1, "a", 100).Fence(5).Keeps(1, 2, 1, "a", 100).Fence(5).
			Keeps(1, 4, 1, "a", 100).Fence(4).Holds(5, 1, "a", 100).Fence(5).Releases(10, 1, "a").Forgets(15, 3).Held(20, 2, "b", 4)},
		{"a node that forgot was given the key again", 1, 0, keySetAfterLoss(history.AHeal)},
		{"a node that forgot has the key of another attempt", 0, 1, keySetAfterLoss("")},
		{"a third client restored the counter before the token was issued", 1, 0, delayedAfterLoss(true)},
		{"a third client restored the counter during the delay", 0, 1, delayedAfterLoss(false)},

		{"more than RaiseFence named", 0, 0, story.New().Raised().Held(10, 2, "b", 8)},
		{"as much as RaiseFence named", 1, 0, story.New().Raised().Held(10, 2, "b", 7)},
		{"asked for before RaiseFence returned", 0, 0, story.New().Asks(0, 2).Raised().Holds(10, 2, "b", 100).Fence(6)},
		{"RaiseFence, and then a node forgot", 0, 1, withCounterLoss().Raised().Forgets(6, 1).Held(10, 2, "b", 6)},
	} {
		t.Run(test.story, func(t *testing.T) {
			n := check.NewIndex(&test.s.History).Fences()
			require.Equal(t, test.wrong, n.Wrong.Count, "%v\n%v", test.s, n.Wrong.List)
			require.Equal(t, test.small, n.Small.Count, "%v", test.s)
		})
	}
}

// keySetAfterLoss returns a history in which nodes 1 to 3 issue the token 5. Node 3 then loses its
// counter and stores the lock's key again, in an event with the given Text. A later lock gets the
// token 4.
func keySetAfterLoss(how string) *story.Story {
	s := story.New().With(story.LosesCounters).Asks(0, 1)
	for node := 1; node <= 3; node++ {
		s.Keeps(1, node, 1, "a", 100).Fence(5)
	}
	s.Holds(5, 1, "a", 100).Fence(5).Forgets(6, 3).Keeps(8, 3, 1, "a", 100)
	s.Events[len(s.Events)-1].Text = how
	return s.Releases(10, 1, "a").Held(20, 2, "b", 4)
}

// delayedAfterLoss returns a history in which nodes 1 to 3 issue the token 5. Node 3 loses its
// counter, and nodes 3 to 5 issue the token 4 to a lock that is delayed. Node 3 also issues the
// token 6, before the token 4 if earlier is set, and otherwise after it.
func delayedAfterLoss(earlier bool) *story.Story {
	s := story.New().With(story.LosesCounters).Asks(0, 1).Asks(0, 2)
	for node := 1; node <= 3; node++ {
		s.Keeps(1, node, 1, "a", 100).Fence(5)
	}
	s.Holds(5, 1, "a", 100).Fence(5).Forgets(6, 3).Releases(10, 1, "a")
	if earlier {
		s.Keeps(15, 3, 3, "c", 100).Fence(6)
	}
	for node := 3; node <= 5; node++ {
		s.Keeps(20, node, 2, "b", 100).Fence(4)
	}
	if !earlier {
		s.Keeps(25, 3, 3, "c", 100).Fence(6)
	}
	return s.Holds(30, 2, "b", 100).Fence(4)
}

func TestAFencedStoreMustNotLoseUpdates(t *testing.T) {
	two := func() *story.Story {
		return story.New().With(story.OutOfModel).Asks(0, 1).Asks(0, 2).Holds(1, 1, "a", 100).Fence(5).Holds(2, 2, "b", 100).Fence(6)
	}
	for _, test := range []struct {
		story                string
		refused, lost, wrong int
		s                    *story.Story
	}{
		{"the older holder is refused", 1, 0, 0, two().Looks(3, 1, "a", 3).Fence(5).Looks(4, 2, "b", 4).Fence(6).
			Writes(5, 1, "a", 100, 1, 0).Fence(5).Refused(6).Writes(6, 2, "b", 100, 2, 0).Fence(6)},
		{"it is not", 0, 1, 1, two().Looks(3, 1, "a", 3).Fence(5).Looks(4, 2, "b", 4).Fence(6).
			Writes(5, 1, "a", 100, 1, 0).Fence(5).Writes(6, 2, "b", 100, 2, 0).Fence(6)},
		{"one holder writes twice", 0, 0, 0, two().Looks(3, 1, "a", 3).Fence(5).Writes(4, 1, "a", 100, 1, 0).Fence(5).
			Looks(4, 1, "a", 4).Fence(5).Writes(5, 1, "a", 100, 2, 1).Fence(5)},
		{"locks without fences", 0, 0, 0, two().Looks(3, 1, "a", 3).Looks(4, 2, "b", 4).Writes(5, 1, "a", 100, 1, 0).Writes(6, 2, "b", 100, 2, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			n := check.NewIndex(&test.s.History).Fences()
			require.Equal(t, test.refused, n.Refused, "%v", test.s)
			require.Equal(t, test.lost, n.Lost, "%v", test.s)
			require.Equal(t, test.wrong, n.Wrong.Count, "%v", n.Wrong.List)
		})
	}
}

func TestAWrongFenceNamesBothLocks(t *testing.T) {
	s := story.New().Held(0, 1, "a", 5).Held(20, 2, "b", 4)
	f := check.NewIndex(&s.History).Fences().Wrong.List[0]
	require.Equal(t, []int{2, 1}, f.Clients)
	require.Equal(t, []string{"b", "a"}, f.Tokens)
	require.Equal(t, `client-2 acquired "job" with fencing token 4, and client-1 had token 5: the later request must get the larger token`, f.Text)
}
