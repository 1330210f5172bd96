package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// detached returns a history in which client 1 acquires the lock with token "a" and detaches it at
// 20 ms. Node 1 keeps the key until 1 s.
func detached() *story.Story {
	return story.New().With(func(h *history.Header) { h.Watched, h.Reliable, h.Prompt, h.Quick = true, true, true, true }).
		Asks(0, 1).Keeps(1, 1, 1, "a", 1000).Holds(2, 1, "a", 990).
		Then(10, history.Event{Kind: history.Release, Client: 1, Name: "job", Token: "a", Ticket: "a"}).
		Then(20, history.Event{Kind: history.Detached, Client: 1, Name: "job", Token: "a", Count: 2})
}

// counted pairs a history with its expected number of findings.
type counted struct {
	story *story.Story
	want  int
}

func requireCounts(t *testing.T, find func(*plancheck.Checker) check.Findings, cases map[string]counted) {
	t.Helper()
	for name, c := range cases {
		require.Equal(t, c.want, find(plancheck.NewChecker(&c.story.History)).Count, "%s\n%s", name, c.story)
	}
}

func TestATicketHasAtMostOneHolder(t *testing.T) {
	requireCounts(t, (*plancheck.Checker).Tickets, map[string]counted{
		"one of two succeeds":         {detached().Presents(30, 2).Presents(31, 3).Resumes(40, 2, "b").Fails(41, 3, history.IsLost, 0), 0},
		"two succeed in turn":         {detached().Presents(30, 2).Resumes(40, 2, "b").Presents(90, 3).Resumes(99, 3, "c"), 1},
		"stored again in between":     {detached().Presents(30, 2).Keeps(35, 1, 2, "b", 50).Resumes(40, 2, "b").Keeps(60, 1, 1, "a", 900).Presents(90, 3).Resumes(99, 3, "c"), 0},
		"stored late on another node": {detached().Presents(30, 2).Keeps(35, 1, 2, "b", 50).Resumes(40, 2, "b").Keeps(60, 2, 1, "a", 900).Presents(90, 3).Resumes(99, 3, "c"), 1},
		"resumed after its release":   {detached().ReleasesTicket(30, history.OK).Presents(31, 2).Resumes(40, 2, "b"), 1},
		"resumed during its release":  {detached().Presents(29, 2).ReleasesTicket(30, history.OK).Resumes(40, 2, "b"), 0},
		"after a failed release":      {detached().ReleasesTicket(30, history.NoQuorum).Presents(31, 2).Resumes(40, 2, "b"), 0},
	})
}

func TestAReplacementNeedsTheKeyOfTheTicket(t *testing.T) {
	requireCounts(t, (*plancheck.Checker).Tickets, map[string]counted{
		"present":       {detached().Replaces(30, 1), 0},
		"never set":     {detached().Replaces(30, 2), 1},
		"expired":       {detached().Replaces(1001, 1), 1},
		"deleted":       {detached().Deletes(25, 1, "a", "a").Replaces(30, 1), 1},
		"another token": {detached().Keeps(25, 1, 3, "c", 1000).Replaces(30, 1), 1},
	})
}

func TestDetachMaySendOutstandingRequestsUntilItReturns(t *testing.T) {
	extension := history.Event{Kind: history.Prolongs, Node: 2, Client: 1, Name: "job", Token: "a", Text: history.AnExtension}
	requireCounts(t, (*plancheck.Checker).Prolonged, map[string]counted{
		"during Detach": {detached().Then(15, extension).InOrder(), 0},
		"after Detach":  {detached().Then(21, extension), 1},
	})
}

func TestTheKeysOfAUsedTicketAreDeleted(t *testing.T) {
	resumed := func() *story.Story { return detached().Presents(30, 2).Resumes(40, 2, "b") }
	requireCounts(t, (*plancheck.Checker).Leaks, map[string]counted{
		"unused":                  {detached().Ends(2000, 0), 0},
		"deleted in time":         {resumed().Deletes(190, 1, "a", "a").Ends(2000, 0), 0},
		"deleted late":            {resumed().Deletes(191, 1, "a", "a").Ends(2000, 0), 1},
		"released":                {detached().ReleasesTicket(30, history.OK).Ends(2000, 0), 1},
		"stored after Detach":     {resumed().Deletes(45, 1, "a", "a").Keeps(50, 2, 1, "a", 1000).Ends(2000, 0), 0},
		"the node hangs":          {resumed().Fault(50, "pause", 1, 0).Ends(2000, 0), 0},
		"the receiver crashes":    {resumed().Fault(50, "crash-client", 0, 2).Ends(2000, 0), 0},
		"the sender crashes":      {resumed().Fault(50, "crash-client", 0, 1).Ends(2000, 0), 1},
		"a failed exchange stays": {detached().Presents(30, 2).Keeps(35, 1, 2, "b", 1000).Fails(40, 2, history.IsLost, 0).Ends(2000, 0), 1},
	})
}

func TestOnlyAnUnusedTicketMayOutlastTheRun(t *testing.T) {
	long := func(s *story.Story) *story.Story { // keeps the key until 5 s, past the cleanup deadlines
		return s.With(func(h *history.Header) { h.MaxTTL = ms(3000) }).Keeps(900, 1, 1, "a", 3900).Keeps(2900, 1, 1, "a", 5000)
	}
	unused := func() *story.Story { return long(detached()) }
	used := func() *story.Story { return long(detached()).ReleasesTicket(2950, history.OK) }
	orphans := func(x *plancheck.Checker) check.Findings { return x.Hygiene().Orphans }
	requireCounts(t, orphans, map[string]counted{
		"unused":                {unused().Calm(3100).Finds(4200, 1, "a", 5000), 0},
		"unused, after its TTL": {unused().Calm(3100).Finds(6200, 1, "a", 7000), 1},
		"used":                  {used().Calm(3100).Finds(4200, 1, "a", 5000), 1},
	})
	requireCounts(t, (*plancheck.Checker).Undone, map[string]counted{"unused": {unused().Calm(6000), 0}, "used": {used().Calm(6000), 1}})
}
