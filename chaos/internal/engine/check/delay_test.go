package check_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// lossGuarded returns an empty history whose clients have a loss guard of 1 s.
func lossGuarded() *story {
	return newStory().with(func(h *history.Header) { h.LossWindow, h.MinDelay, h.Watched = ms(1012), ms(1012), true })
}

func TestABareQuorumMustKeepTheKeyForTheWholeWindow(t *testing.T) {
	lost := func() *story { return lossGuarded().votes(100, 1, 2, 3).keeps(500, 3, 1, "a", 500) }
	young := func() *story {
		return lossGuarded().with(func(h *history.Header) { h.MinUptime = ms(1012) }).starts(0, 4)
	}
	strobed := func() *story { return lost().fault(490, plan.ClockStrobe, 3, 0).heals(510, plan.ClockStrobe, 3, 0) }
	for name, test := range map[string]struct {
		wrong int
		s     *story
	}{
		"no delay":                    {1, lossGuarded()},
		"an extra vote":               {0, lossGuarded().votes(900, 4)},
		"a vote after the grant":      {1, lossGuarded().votes(1300, 4)},
		"the whole window":            {0, lossGuarded().votes(188, 1, 2, 3)},
		"one vote is too recent":      {1, lossGuarded().votes(188, 1, 2).votes(189, 3)},
		"a lost key is set again":     {1, lost().votes(507, 3)},
		"a key survives a strobe":     {0, strobed().votes(507, 3)},
		"the extra voter is young":    {1, young().votes(900, 4)},
		"a step has aged that voter":  {0, young().fault(800, plan.ClockJump, 4, 0).heals(800, plan.ClockJump, 4, 0).votes(900, 4)},
		"another key during a strobe": {1, strobed().keeps(503, 3, 2, "b", 505).votes(507, 3)},
	} {
		h := &test.s.asks(50, 1).votes(900, 1, 2, 3).holds(1200, 1, "a", 1400).ends(3000, 0).inOrder().History
		assert.Equal(t, test.wrong, judgedBy(h, check.CheckBareGrant), name)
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
		s := lossGuarded().tries(0, 1)
		s.Events[0].Ticket, s.Events[0].Until = test.ticket, ms(10)
		s.RetryMax = ms(500)
		assert.Equal(t, test.wrong, check.Durations(&s.holds(test.returned, 1, "a", 3000).History).Count, name)
	}
}

func TestGrantsAfterTheFaultsDoNotCountAsGrantsDuringThem(t *testing.T) {
	s := newStory().fault(0, plan.Kill, 1, 0).holds(10, 1, "a", 20).healed(30).holds(40, 1, "b", 50)
	assert.Equal(t, []string{"too few grants during faults (1, need 2)"}, check.Honesty(&s.History, history.Floors{DuringFaults: 2}))
}

func TestAReleaseMustReportAMaskedLossUnlessTheLockExpiresMeanwhile(t *testing.T) {
	for returned, wrong := range map[int]int{899: 1, 910: 0} {
		s := lossGuarded().asks(0, 1).votes(1, 1, 2, 3).holds(10, 1, "a", 900)
		s.fault(500, plan.Flush, 3, 0).keeps(500, 3, 1, "a", 500).heals(500, plan.Flush, 3, 0)
		s.releases(895, 1, "a").released(returned, history.OK, 895).Reliable = true
		assert.Equal(t, wrong, check.FalseResults(&s.History).Count, returned)
	}
}
