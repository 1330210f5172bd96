package check_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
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
			s := down(test.nodesDown).with(reliable)
			if test.holder != 0 {
				s.asks(5, test.holder).holds(10, test.holder, "a", 990)
			}
			s.asks(100, caller).fails(ifElse(test.short, 399, 400), caller, test.class, 0)
			s.Events[len(s.Events)-1].Text = test.mark

			statuses := map[string]check.Status{}
			for _, outcome := range check.Judge(&s.calm(500).History, history.Floors{}).Checks {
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
		s := down(3).with(reliable)
		s.asks(5, client).holds(10, client, "a", 990)
		s.asks(100, client)
		s.releases(390, client, "a")
		if hasReturned {
			s.released(395, history.NoQuorum, 390)
		}
		s.fails(400, client, history.IsHeld, 0)
		s.Events[len(s.Events)-1].Text = history.KnownOutage
		s.crashes(450, client)

		checks := check.Judge(&s.calm(500).History, history.Floors{}).Checks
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
			s := down(0).with(reliable)
			first, second := s.name, s.name+"-next"
			for i, name := range []string{first, second} {
				s.then(100, history.Event{Kind: history.Begin, Client: 1, Name: name, Call: i + 1, Set: 1, Until: ms(500), Text: test.option})
			}
			s.votes(test.wonAt, 1, 2, 3)
			s.then(500, history.Event{Kind: history.Failed, Client: 1, Name: first, Call: 1, Set: 1, Class: history.Sibling})
			s.then(500, history.Event{Kind: history.Failed, Client: 1, Name: second, Call: 2, Set: 1, Class: history.Context, Text: history.NoEvidence})

			failed := slices.ContainsFunc(check.Judge(&s.calm(600).History, history.Floors{}).Checks, func(o check.Outcome) bool {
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
			s := prompt().asks(0, 2).holds(10, 2, "a", 990).asks(20, test.ahead).releases(99, 2, "a")
			s.asks(100, 1).fails(101, 1, history.IsHeld, 2)
			s.Events[len(s.Events)-1].Text = history.OutOfTime

			require.Equal(t, test.wrong, check.Skip(&s.History).Wrong.Count, "%v", s)
		})
	}
}
