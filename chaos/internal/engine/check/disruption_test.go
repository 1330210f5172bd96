package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

func TestAClientFaultExemptsOnlyWhatItCanAffect(t *testing.T) {
	rate := func(s *story, at, client int) *story {
		return s.fault(at, plan.ClientClockRate, 0, client).measures(at, 0, client, 0).heals(at+1000, plan.ClientClockRate, 0, client)
	}
	pause := func(s *story, at, client int) *story {
		return s.fault(at, plan.PauseClient, 0, client).heals(at+1000, plan.PauseClient, 0, client)
	}
	crash := func(s *story, at, client int) *story {
		return s.fault(at, plan.CrashClient, 0, client).crashes(at, client).heals(at, plan.CrashClient, 0, client)
	}
	step := (*story).stepsClock

	// Without a fault, each history has one finding about client 1.
	begin := func() *story { return prompt().with(func(h *history.Header) { h.MaxTTL = ms(3000) }) }
	held := func() *story { return begin().asks(7000, 1).holds(7010, 1, "a", 7500) }
	shortened := func() *story { return held().holds(7100, 1, "a", 7400).releases(7200, 1, "a") }
	notRenewed := func() *story { return held().renews(7010, 1, "a").loses(7450, 1, "a") }
	overLimit := func() *story {
		return held().then(7010, history.Event{Kind: history.Renews, Client: 1, Token: "a", Until: ms(7600)}).holds(7100, 1, "a", 7700)
	}
	lateCheck := func() *story { return held().looks(7600, 1, "a", 7600) }
	lateRelease := func() *story {
		return held().with(func(h *history.Header) { h.Watched = false }).released(7610, history.OK, 7600)
	}
	stored := func() *story { return held().keeps(7005, 1, 1, "a", 10000).releases(7100, 1, "a") }
	falseLoss := func() *story {
		return stored().keeps(7005, 2, 1, "a", 10000).keeps(7005, 3, 1, "a", 10000).released(7110, history.IsLost, 7100)
	}
	released := func() *story { return stored().released(7110, history.OK, 7100) }
	orphan := func() *story { return begin().keeps(7000, 1, 1, "a", 10000) }
	ticket := func() *story {
		return begin().keeps(7000, 1, 3, "a", 10000).
			then(7050, history.Event{Kind: history.Detached, Client: 3, Token: "a"}).
			then(7110, history.Event{Kind: history.TicketReleased, Client: 1, Ticket: "a"})
	}
	selfRefusal := func() *story { return released().tries(7200, 1).fails(7210, 1, history.IsHeld, 1) }
	refusals := func(h *history.History) check.Findings { return check.Skip(h).Wrong }

	for _, test := range []struct {
		name             string
		check            func(*history.History) check.Findings
		history          func() *story
		fault            func(s *story, at, client int) *story
		exempt, reported []int // start times of the fault
	}{
		{"no loss notification, pause", check.Losses, held, pause, []int{6900, 7500}, []int{5999, 7501}},
		{"no loss notification, clock rate", check.Losses, held, rate, []int{6900}, []int{5999, 7501}},
		{"earlier expiry, clock step", check.Losses, shortened, step, []int{7100}, []int{6999, 7201}},
		{"no renewal, pause", check.Renewals, notRenewed, pause, []int{6440}, []int{5999, 7451}},
		{"no renewal, crash", check.Renewals, notRenewed, crash, nil, []int{6999, 7451}},
		{"renewal beyond the limit, clock step", check.Renewals, overLimit, step, []int{7100}, []int{6999, 7101}},
		{"held after expiry, clock step", check.Looks, lateCheck, step, []int{7005, 7550}, []int{6999, 7601}},
		{"held after expiry, clock rate", check.Looks, lateCheck, rate, []int{6900}, []int{5999, 7601}},
		{"held after expiry, pause", check.Looks, lateCheck, pause, nil, []int{6590}},
		{"released after expiry, clock step", check.FalseResults, lateRelease, step, []int{7100}, []int{6999, 7611}},
		{"false loss, clock step", check.FalseLosses, falseLoss, step, []int{7050}, []int{6999, 7111}},
		{"key of a failed attempt, crash", check.Undone, orphan, crash, []int{4000, 8100}, []int{3900, 8101}},
		{"key of a failed attempt, pause", check.Undone, orphan, pause, []int{8000}, []int{7500, 8101}},
		{"key of a released lock, crash", check.Undone, released, crash, []int{7111, 8210}, []int{6999, 8211}},
		{"key of a ticket, crash", check.Undone, ticket, crash, []int{7111, 8210}, []int{7060, 8211}},
		{"refused by its own key, crash", refusals, selfRefusal, crash, []int{7150}, []int{1000, 7211}},
	} {
		t.Run(test.name, func(t *testing.T) {
			findings := func(at, client int) int {
				return test.check(&test.fault(test.history(), at, client).calm(20000).inOrder().History).Count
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
