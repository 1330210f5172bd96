package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// waitingForASet returns a history in which client 1 has requested a set that includes the lock.
func waitingForASet() *story.Story {
	s := story.New().With(func(h *history.Header) {
		h.Watched, h.Reliable, h.Quick, h.MaxWait = true, true, true, ms(5000)
	}).Asks(0, 1)
	s.Events[0].Set = 1
	return s
}

func TestASetIsAllOrNothingAndKeptAliveDuringTheWait(t *testing.T) {
	requireCounts(t, (*plancheck.Checker).Sets, map[string]counted{
		"fails with nothing":      {waitingForASet().FailsHolding(100, 0), 0},
		"fails with a lock":       {waitingForASet().FailsHolding(100, 1), 1},
		"loses a name":            {waitingForASet().Lapses(900, 1000), 1},
		"loses a name to a fault": {waitingForASet().Fault(10, "pause", 1, 0).Heals(20, "pause", 1, 0).Lapses(900, 1000), 0},
		"loses a very short lock": {waitingForASet().Lapses(90, 100), 0},
	})
}

func TestTheKeysOfAFailedSetAreDeleted(t *testing.T) {
	failed := func() *story.Story { return waitingForASet().Keeps(1, 1, 1, "a", 1000).FailsHolding(500, 0) }
	requireCounts(t, (*plancheck.Checker).Leaks, map[string]counted{
		"held during the wait": {failed().Deletes(510, 1, "a", "a").Ends(2000, 0), 0},
		"left to expire":       {failed().Ends(2000, 0), 1},
	})
}

func TestEveryCallReturnsWithinMaxWaitAfterTheFaultsEnd(t *testing.T) {
	stuck := func(x *plancheck.Checker) check.Findings { return x.Deadlocks().Stuck }
	requireCounts(t, stuck, map[string]counted{
		"granted in time": {waitingForASet().Healed(1000).Holds(6000, 1, "a", 7000), 0},
		"granted late":    {waitingForASet().Healed(1000).Holds(6001, 1, "a", 7000), 1},
		"timed out":       {waitingForASet().Healed(1000).FailsHolding(6001, 0), 1},
		"never returned":  {waitingForASet().Healed(1000).Ends(6001, 0), 1},
		"no limit":        {story.New().Asks(0, 1).Healed(1000).Ends(6001, 0), 0},
	})
}

func TestARunWithTooFewTransfersOrSetsIsInconclusive(t *testing.T) {
	s := detached().Presents(30, 2).Resumes(40, 2, "b")
	floors := history.Floors{Mix: history.Mix{Transfers: 1, Doubles: 1, Sets: 1, SetWaits: 1}}
	require.Equal(t, []string{"too few lock sets (0, need 1)", "too few waits holding part of a set (0, need 1)"}, plancheck.Judge(&s.History, floors).Missing)
}
