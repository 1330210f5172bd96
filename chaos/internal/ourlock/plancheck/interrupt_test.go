package plancheck_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestTheErrorOfACallThatRanOutOfTimeMustBeTrue(t *testing.T) {
	const (
		caller, other                = 1, 2
		refusals, outages, deadlines = "refusals", "false outages", "errors at a deadline"
	)
	for _, test := range []struct {
		name        string
		holder      int // holds the lock throughout the call
		nodesDown   int
		short       bool // the call lasts for 299 ms instead of 300
		class, mark string
		failedCheck string
	}{
		{name: "held", holder: other, class: history.IsHeld, mark: history.OutOfTime},
		{name: "held locally", holder: caller, class: history.IsHeld, mark: history.OutOfTime},
		{name: "held by nobody", class: history.IsHeld, mark: history.OutOfTime, failedCheck: refusals},
		{name: "split", class: history.IsSplit, mark: history.OutOfTime},
		{name: "split although held", holder: other, class: history.IsSplit, mark: history.OutOfTime, failedCheck: deadlines},

		{name: "no class", holder: other, class: history.Context, mark: history.NoEvidence, failedCheck: deadlines},
		{name: "no class after a short call", holder: other, short: true, class: history.Context, mark: history.NoEvidence},
		{name: "no class in a history without marks", holder: other, class: history.Context},

		{name: "a wait limit", holder: other, class: history.NoQuorum, mark: history.NoEvidence, failedCheck: outages},
		{name: "a short wait limit", holder: other, short: true, class: history.NoQuorum, mark: history.NoEvidence},
		{name: "a short call blames healthy nodes", short: true, class: history.NoQuorum, mark: history.OutOfTime, failedCheck: outages},
		{name: "a delay without the loss guard", class: history.NoQuorum, mark: history.Delayed, failedCheck: outages},

		{name: "an outage", nodesDown: 3, class: history.NoQuorum, mark: history.KnownOutage},
		{name: "an outage that is over", class: history.NoQuorum, mark: history.KnownOutage, failedCheck: outages},
		{name: "no class in an outage", nodesDown: 3, class: history.Context, mark: history.KnownOutage, failedCheck: deadlines},
		{name: "held in an outage", holder: other, nodesDown: 3, class: history.IsHeld, mark: history.KnownOutage, failedCheck: deadlines},
		{name: "held locally in an outage", holder: caller, nodesDown: 3, class: history.IsHeld, mark: history.KnownOutage},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := down(test.nodesDown).With(reliable)
			if test.holder != 0 {
				s.Asks(5, test.holder).Holds(10, test.holder, "a", 990)
			}
			s.Asks(100, caller).Fails(ifElse(test.short, 399, 400), caller, test.class, 0)
			s.Events[len(s.Events)-1].Text = test.mark

			statuses := map[string]check.Status{}
			for _, outcome := range plancheck.Judge(&s.Calm(500).History, history.Floors{}).Checks {
				statuses[outcome.Name] = outcome.Status
			}
			for _, name := range []string{refusals, outages, deadlines} {
				require.Equal(t, name == test.failedCheck, statuses[name] == check.Failed, "%s\n%v", name, s)
			}
		})
	}
}

func TestALocalHolderBlocksUntilItsReleaseReturnsOrItsClientCrashes(t *testing.T) {
	const client = 1
	for _, hasReturned := range []bool{false, true} {
		s := down(3).With(reliable)
		s.Asks(5, client).Holds(10, client, "a", 990)
		s.Asks(100, client)
		s.Releases(390, client, "a")
		if hasReturned {
			s.Released(395, history.NoQuorum, 390)
		}
		s.Fails(400, client, history.IsHeld, 0)
		s.Events[len(s.Events)-1].Text = history.KnownOutage
		s.Crashes(450, client)

		checks := plancheck.Judge(&s.Calm(500).History, history.Floors{}).Checks
		i := slices.IndexFunc(checks, func(o check.Outcome) bool { return o.Name == "errors at a deadline" })
		require.Equal(t, hasReturned, checks[i].Status == check.Failed, "%v", s)
	}
}

func TestASetWithSkipHeldNeedsTimeForEvidenceAfterWinningAName(t *testing.T) {
	for _, test := range []struct {
		name, option string
		wonAt        int
		fails        bool
	}{
		{name: "won late", option: history.SkipHeld, wonAt: 490},
		{name: "won early", option: history.SkipHeld, wonAt: 110, fails: true},
		{name: "won late without SkipHeld", wonAt: 490, fails: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := down(0).With(reliable)
			first, second := s.Name, s.Name+"-next"
			for i, name := range []string{first, second} {
				s.Then(100, history.Event{Kind: history.Begin, Client: 1, Name: name, Call: i + 1, Set: 1, Until: ms(500), Text: test.option})
			}
			s.Votes(test.wonAt, 1, 2, 3)
			s.Then(500, history.Event{Kind: history.Failed, Client: 1, Name: first, Call: 1, Set: 1, Class: history.Sibling})
			s.Then(500, history.Event{Kind: history.Failed, Client: 1, Name: second, Call: 2, Set: 1, Class: history.Context, Text: history.NoEvidence})

			failed := slices.ContainsFunc(plancheck.Judge(&s.Calm(600).History, history.Floors{}).Checks, func(o check.Outcome) bool {
				return o.Name == "errors at a deadline" && o.Status == check.Failed
			})
			require.Equal(t, test.fails, failed, "%v", s)
		})
	}
}

func TestAWaiterMayNameAnEarlierHolderOnlyBehindALocalCaller(t *testing.T) {
	for _, test := range []struct {
		name  string
		ahead int // the client of the caller that was already waiting during the hold
		wrong int
	}{
		{name: "a local caller", ahead: 1, wrong: 0},
		{name: "a caller of another client", ahead: 3, wrong: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := prompt().Asks(0, 2).Holds(10, 2, "a", 990).Asks(20, test.ahead).Releases(99, 2, "a")
			s.Asks(100, 1).Fails(101, 1, history.IsHeld, 2)
			s.Events[len(s.Events)-1].Text = history.OutOfTime

			require.Equal(t, test.wrong, plancheck.NewChecker(&s.History).Skip().Wrong.Count, "%v", s)
		})
	}
}
