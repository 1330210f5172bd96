package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestAClientFaultExemptsOnlyWhatItCanAffect(t *testing.T) {
	rate := func(s *story.Story, at, client int) *story.Story {
		return s.Fault(at, plan.ClientClockRate, 0, client).Measures(at, 0, client, 0).Heals(at+1000, plan.ClientClockRate, 0, client)
	}
	pause := func(s *story.Story, at, client int) *story.Story {
		return s.Fault(at, plan.PauseClient, 0, client).Heals(at+1000, plan.PauseClient, 0, client)
	}
	crash := func(s *story.Story, at, client int) *story.Story {
		return s.Fault(at, plan.CrashClient, 0, client).Crashes(at, client).Heals(at, plan.CrashClient, 0, client)
	}
	step := (*story.Story).StepsClock

	// Without a fault, each history has one finding about client 1.
	begin := func() *story.Story { return prompt().With(func(h *history.Header) { h.MaxTTL = ms(3000) }) }
	held := func() *story.Story { return begin().Asks(7000, 1).Holds(7010, 1, "a", 7500) }
	shortened := func() *story.Story { return held().Holds(7100, 1, "a", 7400).Releases(7200, 1, "a") }
	notRenewed := func() *story.Story { return held().Renews(7010, 1, "a").Loses(7450, 1, "a") }
	overLimit := func() *story.Story {
		return held().Then(7010, history.Event{Kind: history.Renews, Client: 1, Token: "a", Until: ms(7600)}).Holds(7100, 1, "a", 7700)
	}
	lateCheck := func() *story.Story { return held().Looks(7600, 1, "a", 7600) }
	lateRelease := func() *story.Story {
		return held().With(func(h *history.Header) { h.Watched = false }).Released(7610, history.OK, 7600)
	}
	stored := func() *story.Story { return held().Keeps(7005, 1, 1, "a", 10000).Releases(7100, 1, "a") }
	falseLoss := func() *story.Story {
		return stored().Keeps(7005, 2, 1, "a", 10000).Keeps(7005, 3, 1, "a", 10000).Released(7110, history.IsLost, 7100)
	}
	released := func() *story.Story { return stored().Released(7110, history.OK, 7100) }
	orphan := func() *story.Story { return begin().Keeps(7000, 1, 1, "a", 10000) }
	ticket := func() *story.Story {
		return begin().Keeps(7000, 1, 3, "a", 10000).
			Then(7050, history.Event{Kind: history.Detached, Client: 3, Token: "a"}).
			Then(7110, history.Event{Kind: history.TicketReleased, Client: 1, Ticket: "a"})
	}
	selfRefusal := func() *story.Story { return released().Tries(7200, 1).Fails(7210, 1, history.IsHeld, 1) }
	refusals := func(x *plancheck.Checker) check.Findings { return x.Skip().Wrong }

	for _, test := range []struct {
		name             string
		check            func(*plancheck.Checker) check.Findings
		history          func() *story.Story
		fault            func(s *story.Story, at, client int) *story.Story
		exempt, reported []int // start times of the fault
	}{
		{"no loss notification, pause", (*plancheck.Checker).Losses, held, pause, []int{6900, 7500}, []int{5999, 7501}},
		{"no loss notification, clock rate", (*plancheck.Checker).Losses, held, rate, []int{6900}, []int{5999, 7501}},
		{"earlier expiry, clock step", (*plancheck.Checker).Losses, shortened, step, []int{7100}, []int{6999, 7201}},
		{"no renewal, pause", (*plancheck.Checker).Renewals, notRenewed, pause, []int{6440}, []int{5999, 7451}},
		{"no renewal, crash", (*plancheck.Checker).Renewals, notRenewed, crash, nil, []int{6999, 7451}},
		{"renewal beyond the limit, clock step", (*plancheck.Checker).Renewals, overLimit, step, []int{7100}, []int{6999, 7101}},
		{"held after expiry, clock step", (*plancheck.Checker).Looks, lateCheck, step, []int{7005, 7550}, []int{6999, 7601}},
		{"held after expiry, clock rate", (*plancheck.Checker).Looks, lateCheck, rate, []int{6900}, []int{5999, 7601}},
		{"held after expiry, pause", (*plancheck.Checker).Looks, lateCheck, pause, nil, []int{6590}},
		{"released after expiry, clock step", (*plancheck.Checker).FalseResults, lateRelease, step, []int{7100}, []int{6999, 7611}},
		{"false loss, clock step", (*plancheck.Checker).FalseLosses, falseLoss, step, []int{7050}, []int{6999, 7111}},
		{"key of a failed attempt, crash", (*plancheck.Checker).Undone, orphan, crash, []int{4000, 8100}, []int{3900, 8101}},
		{"key of a failed attempt, pause", (*plancheck.Checker).Undone, orphan, pause, []int{8000}, []int{7500, 8101}},
		{"key of a released lock, crash", (*plancheck.Checker).Undone, released, crash, []int{7111, 8210}, []int{6999, 8211}},
		{"key of a ticket, crash", (*plancheck.Checker).Undone, ticket, crash, []int{7111, 8210}, []int{7060, 8211}},
		{"refused by its own key, crash", refusals, selfRefusal, crash, []int{7150}, []int{1000, 7211}},
	} {
		t.Run(test.name, func(t *testing.T) {
			findings := func(at, client int) int {
				s := test.fault(test.history(), at, client).Calm(20000).InOrder()
				return test.check(plancheck.NewChecker(&s.History)).Count
			}
			for _, at := range test.exempt {
				require.Zero(t, findings(at, 1), "fault at %d ms", at)
				require.Equal(t, 1, findings(at, 2), "fault of another client at %d ms", at)
			}
			for _, at := range test.reported {
				require.Equal(t, 1, findings(at, 1), "fault at %d ms", at)
			}
		})
	}
}
