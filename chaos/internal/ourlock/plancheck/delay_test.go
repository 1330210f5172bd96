package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// lossGuarded returns an empty history whose clients have a loss guard of 1 s.
func lossGuarded() *story.Story {
	return story.New().With(func(h *history.Header) { h.LossWindow, h.MinDelay, h.Watched = ms(1012), ms(1012), true })
}

func TestABareQuorumMustKeepTheKeyForTheWholeWindow(t *testing.T) {
	lost := func() *story.Story { return lossGuarded().Votes(100, 1, 2, 3).Keeps(500, 3, 1, "a", 500) }
	young := func() *story.Story {
		return lossGuarded().With(func(h *history.Header) { h.MinUptime = ms(1012) }).Starts(0, 4)
	}
	strobed := func() *story.Story {
		return lost().Fault(490, plan.ClockStrobe, 3, 0).Heals(510, plan.ClockStrobe, 3, 0)
	}
	for name, test := range map[string]struct {
		wrong int
		s     *story.Story
	}{
		"no delay":                    {1, lossGuarded()},
		"an extra vote":               {0, lossGuarded().Votes(900, 4)},
		"a vote after the grant":      {1, lossGuarded().Votes(1300, 4)},
		"the whole window":            {0, lossGuarded().Votes(188, 1, 2, 3)},
		"one vote is too recent":      {1, lossGuarded().Votes(188, 1, 2).Votes(189, 3)},
		"a lost key is set again":     {1, lost().Votes(507, 3)},
		"a key survives a strobe":     {0, strobed().Votes(507, 3)},
		"the extra voter is young":    {1, young().Votes(900, 4)},
		"a step has aged that voter":  {0, young().Fault(800, plan.ClockJump, 4, 0).Heals(800, plan.ClockJump, 4, 0).Votes(900, 4)},
		"another key during a strobe": {1, strobed().Keeps(503, 3, 2, "b", 505).Votes(507, 3)},
	} {
		h := &test.s.Asks(50, 1).Votes(900, 1, 2, 3).Holds(1200, 1, "a", 1400).Ends(3000, 0).InOrder().History
		assert.Equal(t, test.wrong, judgedBy(h, plancheck.CheckBareGrant), name)
	}
}

func TestOnlyResumeMayStayDelayedAfterItsContextEnds(t *testing.T) {
	for name, test := range map[string]struct {
		ticket          string
		returned, wrong int
	}{
		"a try":          {"", 1100, 1},
		"Resume":         {"t", 1100, 0},
		"a stuck Resume": {"t", 2500, 1},
	} {
		s := lossGuarded().Tries(0, 1)
		s.Events[0].Ticket, s.Events[0].Until = test.ticket, ms(10)
		s.RetryMax = ms(500)
		assert.Equal(t, test.wrong, plancheck.NewChecker(&s.Holds(test.returned, 1, "a", 3000).History).Durations().Count, name)
	}
}

func TestGrantsAfterTheFaultsDoNotCountAsGrantsDuringThem(t *testing.T) {
	s := story.New().Fault(0, plan.Kill, 1, 0).Holds(10, 1, "a", 20).Healed(30).Holds(40, 1, "b", 50)
	assert.Equal(t, []string{"too few grants during faults (1, need 2)"}, plancheck.Judge(&s.History, history.Floors{DuringFaults: 2}).Missing)
}

func TestAReleaseMustReportAMaskedLossUnlessTheLockExpiresMeanwhile(t *testing.T) {
	for returned, wrong := range map[int]int{899: 1, 910: 0} {
		s := lossGuarded().Asks(0, 1).Votes(1, 1, 2, 3).Holds(10, 1, "a", 900)
		s.Fault(500, plan.Flush, 3, 0).Keeps(500, 3, 1, "a", 500).Heals(500, plan.Flush, 3, 0)
		s.Releases(895, 1, "a").Released(returned, history.OK, 895).Reliable = true
		assert.Equal(t, wrong, plancheck.NewChecker(&s.History).FalseResults().Count, returned)
	}
}
