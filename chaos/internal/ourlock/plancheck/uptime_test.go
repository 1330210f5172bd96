package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// A node that starts at time 0 may report less than the minimum uptime until 2032 ms: 1012 ms and
// the uptime error of 1 s, on the slowest clock.

func TestYoungNodesExcuseAnOutageOnlyWhileTheyAreNeeded(t *testing.T) {
	refused := func(at int, young ...int) *story.Story {
		return guarded().Starts(0, young...).Tries(at, 1).Fails(at+5, 1, history.NoQuorum, 0)
	}
	held := func() *story.Story {
		s := guarded().With(func(h *history.Header) { h.RestartGuard, h.MinUptime = ms(5000), ms(5052) })
		return s.Starts(0, 1, 2, 3).Asks(0, 1).Holds(0, 1, "a", 4000).Votes(1900, 1, 2, 3, 4, 5)
	}
	for name, test := range map[string]struct {
		wrong int
		s     *story.Story
	}{
		"a majority may be young":             {0, refused(2030, 1, 2, 3)},
		"a majority is old enough again":      {1, refused(2035, 1, 2, 3)},
		"a minority is young":                 {1, refused(100, 1, 2)},
		"an extension just after the restart": {0, held().Extends(2020, history.NoQuorum, 2015)},
		"an extension within the guard":       {1, held().Extends(2030, history.NoQuorum, 2025)},
		"a release":                           {1, held().Released(1960, history.NoQuorum, 1950)},
	} {
		require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.Ends(9000, 0).History).Outages().Count, name)
	}
}

func TestYoungNodesExcuseAnIdleWaiterOnlyWhileTheyAreNeeded(t *testing.T) {
	idle := func(from int, young ...int) int {
		s := guarded().Starts(0, young...).Asks(from, 1).Fails(from+900, 1, history.Context, 0)
		return plancheck.NewChecker(&s.Ends(9000, 0).History).Idle().Count
	}
	require.Zero(t, idle(100, 1, 2, 3))
	require.Equal(t, 1, idle(100, 1, 2))
	require.Equal(t, 1, idle(2035, 1, 2, 3))
}

func TestRecoveryAfterTheFaultsWaitsForAQuorumOfOldNodes(t *testing.T) {
	stuck := func(granted int, young ...int) int {
		s := guarded().With(func(h *history.Header) { h.RestartGuard, h.MinUptime = ms(3000), ms(3032) })
		s.Starts(0, young...).Healed(0).Asks(0, 1).Holds(granted, 1, "a", granted+900)
		return plancheck.NewChecker(&s.Ends(9000, 0).History).Liveness().Stuck.Count
	}
	require.Zero(t, stuck(4572, 1, 2, 3))
	require.Equal(t, 1, stuck(4573, 1, 2, 3))
	require.Equal(t, 1, stuck(4572, 1, 2))
}

func TestARunWithoutDataLossDuringAHoldIsInconclusive(t *testing.T) {
	missing := func(fault string, at int) []string {
		s := story.New().With(func(h *history.Header) { h.Forget = []string{"restart-forget"} })
		s.Asks(0, 1).Holds(10, 1, "a", 900).Fault(at, fault, 1, 0).Heals(at+10, fault, 1, 0)
		return plancheck.Judge(&s.Ends(3000, 0).History, history.Floors{LossesWhileHeld: 1}).Missing
	}
	require.Empty(t, missing("restart-forget", 500))
	require.Len(t, missing("restart-forget", 950), 1)
	require.Len(t, missing("kill", 500), 1)
}
