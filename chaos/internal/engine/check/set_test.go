package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// waitingForASet returns a history in which client 1 has requested a set that includes the lock.
func waitingForASet() *story {
	s := newStory().with(func(h *history.Header) {
		h.Watched, h.Reliable, h.Quick, h.MaxWait = true, true, true, ms(5000)
	}).asks(0, 1)
	s.Events[0].Set = 1
	return s
}

// failsHolding makes client 1's call for the set fail while it still holds count locks.
func (s *story) failsHolding(at, count int) *story {
	return s.then(at, history.Event{Kind: history.Failed, Client: 1, Name: s.name, Call: 1, Set: 1, Class: history.Context, Count: count})
}

func (s *story) lapses(at, ttl int) *story {
	return s.then(at, history.Event{Kind: history.Lapsed, Client: 1, Name: s.name, Token: "a", TTL: ms(ttl), Set: 1})
}

func TestASetIsAllOrNothingAndKeptAliveDuringTheWait(t *testing.T) {
	requireCounts(t, check.Sets, map[string]counted{
		"fails with nothing":      {waitingForASet().failsHolding(100, 0), 0},
		"fails with a lock":       {waitingForASet().failsHolding(100, 1), 1},
		"loses a name":            {waitingForASet().lapses(900, 1000), 1},
		"loses a name to a fault": {waitingForASet().fault(10, "pause", 1, 0).heals(20, "pause", 1, 0).lapses(900, 1000), 0},
		"loses a very short lock": {waitingForASet().lapses(90, 100), 0},
	})
}

func TestTheKeysOfAFailedSetAreDeleted(t *testing.T) {
	failed := func() *story { return waitingForASet().keeps(1, 1, 1, "a", 1000).failsHolding(500, 0) }
	requireCounts(t, check.Leaks, map[string]counted{
		"held during the wait": {failed().deletes(510, 1, "a", "a").ends(2000, 0), 0},
		"left to expire":       {failed().ends(2000, 0), 1},
	})
}

func TestEveryCallReturnsWithinMaxWaitAfterTheFaultsEnd(t *testing.T) {
	stuck := func(h *history.History) check.Findings { return check.Deadlocks(h).Stuck }
	requireCounts(t, stuck, map[string]counted{
		"granted in time": {waitingForASet().healed(1000).holds(6000, 1, "a", 7000), 0},
		"granted late":    {waitingForASet().healed(1000).holds(6001, 1, "a", 7000), 1},
		"timed out":       {waitingForASet().healed(1000).failsHolding(6001, 0), 1},
		"never returned":  {waitingForASet().healed(1000).ends(6001, 0), 1},
		"no limit":        {newStory().asks(0, 1).healed(1000).ends(6001, 0), 0},
	})
}

func TestARunWithTooFewTransfersOrSetsIsInconclusive(t *testing.T) {
	s := detached().presents(30, 2).resumes(40, 2, "b")
	floors := history.Floors{Mix: history.Mix{Transfers: 1, Doubles: 1, Sets: 1, SetWaits: 1}}
	require.Equal(t, []string{"too few lock sets (0, need 1)", "too few waits holding part of a set (0, need 1)"}, check.Honesty(&s.History, floors))
}
