package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// detached returns a history in which client 1 acquires the lock with token "a" and detaches it at
// 20 ms. Node 1 keeps the key until 1 s.
func detached() *story {
	return newStory().with(func(h *history.Header) { h.Watched, h.Reliable, h.Prompt, h.Quick = true, true, true, true }).
		asks(0, 1).keeps(1, 1, 1, "a", 1000).holds(2, 1, "a", 990).
		then(10, history.Event{Kind: history.Release, Client: 1, Name: "job", Token: "a", Ticket: "a"}).
		then(20, history.Event{Kind: history.Detached, Client: 1, Name: "job", Token: "a", Count: 2})
}

// presents adds a client's call of Resume with ticket "a".
func (s *story) presents(at, client int) *story {
	s.tries(at, client).Events[len(s.Events)-1].Ticket = "a"
	return s
}

func (s *story) resumes(at, client int, token string) *story {
	return s.holds(at, client, token, at+10).
		then(at, history.Event{Kind: history.Resumed, Client: client, Name: s.name, Token: token, Ticket: "a"})
}

func (s *story) releasesTicket(at int, class string) *story {
	return s.then(at, history.Event{Kind: history.TicketReleased, Client: 3, Name: s.name, Ticket: "a", Class: class})
}

func (s *story) replaces(at, node int) *story {
	return s.then(at, history.Event{Kind: history.Replaced, Node: node, Name: s.name, Token: "b", Ticket: "a"})
}

// counted pairs a history with its expected number of findings.
type counted struct {
	story *story
	want  int
}

func requireCounts(t *testing.T, find func(*history.History) check.Findings, cases map[string]counted) {
	t.Helper()
	for name, c := range cases {
		require.Equal(t, c.want, find(&c.story.History).Count, "%s\n%s", name, c.story)
	}
}

func TestATicketHasAtMostOneHolder(t *testing.T) {
	requireCounts(t, check.Tickets, map[string]counted{
		"one of two succeeds":         {detached().presents(30, 2).presents(31, 3).resumes(40, 2, "b").fails(41, 3, history.IsLost, 0), 0},
		"two succeed in turn":         {detached().presents(30, 2).resumes(40, 2, "b").presents(90, 3).resumes(99, 3, "c"), 1},
		"stored again in between":     {detached().presents(30, 2).keeps(35, 1, 2, "b", 50).resumes(40, 2, "b").keeps(60, 1, 1, "a", 900).presents(90, 3).resumes(99, 3, "c"), 0},
		"stored late on another node": {detached().presents(30, 2).keeps(35, 1, 2, "b", 50).resumes(40, 2, "b").keeps(60, 2, 1, "a", 900).presents(90, 3).resumes(99, 3, "c"), 1},
		"resumed after its release":   {detached().releasesTicket(30, history.OK).presents(31, 2).resumes(40, 2, "b"), 1},
		"resumed during its release":  {detached().presents(29, 2).releasesTicket(30, history.OK).resumes(40, 2, "b"), 0},
		"after a failed release":      {detached().releasesTicket(30, history.NoQuorum).presents(31, 2).resumes(40, 2, "b"), 0},
	})
}

func TestAReplacementNeedsTheKeyOfTheTicket(t *testing.T) {
	requireCounts(t, check.Tickets, map[string]counted{
		"present":       {detached().replaces(30, 1), 0},
		"never set":     {detached().replaces(30, 2), 1},
		"expired":       {detached().replaces(1001, 1), 1},
		"deleted":       {detached().deletes(25, 1, "a", "a").replaces(30, 1), 1},
		"another token": {detached().keeps(25, 1, 3, "c", 1000).replaces(30, 1), 1},
	})
}

func TestDetachMaySendOutstandingRequestsUntilItReturns(t *testing.T) {
	extension := history.Event{Kind: history.Prolongs, Node: 2, Client: 1, Name: "job", Token: "a", Text: history.AnExtension}
	requireCounts(t, check.Prolonged, map[string]counted{
		"during Detach": {detached().then(15, extension).inOrder(), 0},
		"after Detach":  {detached().then(21, extension), 1},
	})
}

func TestTheKeysOfAUsedTicketAreDeleted(t *testing.T) {
	resumed := func() *story { return detached().presents(30, 2).resumes(40, 2, "b") }
	requireCounts(t, check.Leaks, map[string]counted{
		"unused":                  {detached().ends(2000, 0), 0},
		"deleted in time":         {resumed().deletes(190, 1, "a", "a").ends(2000, 0), 0},
		"deleted late":            {resumed().deletes(191, 1, "a", "a").ends(2000, 0), 1},
		"released":                {detached().releasesTicket(30, history.OK).ends(2000, 0), 1},
		"stored after Detach":     {resumed().deletes(45, 1, "a", "a").keeps(50, 2, 1, "a", 1000).ends(2000, 0), 0},
		"the node hangs":          {resumed().fault(50, "pause", 1, 0).ends(2000, 0), 0},
		"the receiver crashes":    {resumed().fault(50, "crash-client", 0, 2).ends(2000, 0), 0},
		"the sender crashes":      {resumed().fault(50, "crash-client", 0, 1).ends(2000, 0), 1},
		"a failed exchange stays": {detached().presents(30, 2).keeps(35, 1, 2, "b", 1000).fails(40, 2, history.IsLost, 0).ends(2000, 0), 1},
	})
}

func TestOnlyAnUnusedTicketMayOutlastTheRun(t *testing.T) {
	long := func(s *story) *story { // keeps the key until 5 s, past the cleanup deadlines
		return s.with(func(h *history.Header) { h.MaxTTL = ms(3000) }).keeps(900, 1, 1, "a", 3900).keeps(2900, 1, 1, "a", 5000)
	}
	unused := func() *story { return long(detached()) }
	used := func() *story { return long(detached()).releasesTicket(2950, history.OK) }
	orphans := func(h *history.History) check.Findings { return check.Hygiene(h).Orphans }
	requireCounts(t, orphans, map[string]counted{
		"unused":                {unused().calm(3100).finds(4200, 1, "a", 5000), 0},
		"unused, after its TTL": {unused().calm(3100).finds(6200, 1, "a", 7000), 1},
		"used":                  {used().calm(3100).finds(4200, 1, "a", 5000), 1},
	})
	requireCounts(t, check.Undone, map[string]counted{"unused": {unused().calm(6000), 0}, "used": {used().calm(6000), 1}})
}
