package plancheck_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// freed returns a history in which client 1 holds the lock on three nodes and releases it at 1 s,
// while client 2 waits. The idle limit, RetryMax plus two NodeTimeouts, is 600 ms.
func freed() *story.Story {
	s := story.New().With(watched).With(reliable).With(longTTL).With(func(h *history.Header) { h.RetryMax = 500 * time.Millisecond })
	s.Asks(0, 1)
	for node := 1; node <= 3; node++ {
		s.Keeps(5, node, 1, "a", 3000)
	}
	s.Holds(10, 1, "a", 2990).Asks(900, 2).Releases(1000, 1, "a")
	for node := 1; node <= 3; node++ {
		s.Deletes(1000+node, node, "a", "a")
	}
	return s
}

func TestAWaiterForAFreeLockGetsIt(t *testing.T) {
	gets := func(s *story.Story, at int) *story.Story {
		for node := 1; node <= 3; node++ {
			s.Keeps(at, node, 2, "b", at+3000)
		}
		return s.Holds(at+5, 2, "b", at+2990).Calm(9000)
	}
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"soon", 0, gets(freed(), 1010)},
		{"just in time", 0, gets(freed(), 1600)},
		{"late", 1, gets(freed(), 1610)},
		{"never", 1, freed().Calm(9000)},
		{"given up before", 0, freed().Fails(1500, 2, "context", 0).Calm(9000)},
		{"asked in vain meanwhile", 0, gets(freed().Keeps(1400, 1, 2, "x", 4000).Keeps(1400, 2, 2, "x", 4000).Keeps(1400, 3, 2, "x", 4000).
			Deletes(1450, 1, "x", "x").Deletes(1450, 2, "x", "x").Deletes(1450, 3, "x", "x"), 2000)},
		{"one node has the key of a client that died", 1, gets(freed().Keeps(1001, 1, 3, "x", 4000).Crashes(1002, 3), 2000)},
		{"so many have it that there is no quorum", 0, gets(freed().Keeps(1001, 1, 3, "x", 4000).Keeps(1001, 2, 3, "x", 4000).
			Keeps(1001, 3, 3, "x", 4000).Crashes(1002, 3), 2000)},
		{"no quorum is in reach", 0, gets(freed().Fault(1001, "kill", 1, 0).Fault(1001, "kill", 2, 0).Fault(1001, "kill", 3, 0).
			Heals(1990, "kill", 1, 0).Heals(1990, "kill", 2, 0).Heals(1990, "kill", 3, 0), 2000)},
		{"a quorum is in reach", 1, gets(freed().Fault(1001, "kill", 1, 0).Heals(1990, "kill", 1, 0), 2000)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Idle().Count, "%v", test.s)
		})
	}
	try := freed()
	try.Events[4].Try, try.Events[5].Try = true, true
	require.Zero(t, plancheck.NewChecker(&try.Calm(9000).History).Idle().Count, "TryAcquire does not wait")
}

func TestLeftoverKeysDoNotExcuseALongWait(t *testing.T) {
	for _, test := range []struct {
		name     string
		fault    string // between client 1 and every node
		attempts int    // of client 1, one every 200 ms
		keysLast int    // milliseconds
		wrong    int
	}{
		{name: "one attempt is rolled back", fault: "slow", attempts: 1, keysLast: 60, wrong: 0},
		{name: "one attempt is left to expire", fault: "slow", attempts: 1, keysLast: 3000, wrong: 1},
		{name: "no delete can arrive", fault: "partition", attempts: 1, keysLast: 3000, wrong: 0},
		{name: "failed attempts starve the waiter", fault: "slow", attempts: 10, keysLast: 60, wrong: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := prompt().With(func(h *history.Header) {
				h.Backend = "sim"
				h.Quick = true
				h.RetryMax = ms(500)
			})
			var gone int
			for node := 1; node <= s.Nodes; node++ {
				s.Fault(1, test.fault, node, 1)
				for i := range test.attempts {
					gone = 200*i + test.keysLast
					s.Keeps(200*i, node, 1, string(rune('a'+i)), gone)
				}
			}
			s.Asks(10, 2).Holds(gone+10, 2, "z", gone+1000).Calm(9000).InOrder()

			require.Equal(t, test.wrong, plancheck.NewChecker(&s.History).Idle().Count, "%v", s)
		})
	}
}

// passed returns a history in which client 1 waits while client 2 gets the lock the given number of
// times, through handoffs between its own callers.
func passed(times int) *story.Story {
	s := story.New().With(reliable).Asks(1000, 1).Asks(1001, 2)
	for i := range times {
		token := string(rune('A' + i))
		s.Holds(1002+10*i, 2, token, 9000).Asks(1003+10*i, 2).Releases(1005+10*i, 2, token)
	}
	return s
}

// passedByBacklog is like passed, but all callers of client 2 are waiting before its first grant.
func passedByBacklog(times int) *story.Story {
	s := story.New().With(reliable).Asks(1000, 1)
	calls := make([]int, times)
	for i := range calls {
		calls[i] = s.Asks(1001, 2).Calls[2]
	}
	for i, call := range calls {
		token := string(rune('A' + i))
		s.Calls[2] = call
		s.Holds(1002+10*i, 2, token, 9000).Releases(1005+10*i, 2, token)
	}
	return s
}

// looped returns a history in which client 1 waits while a single caller of client 2 acquires the
// lock the given number of times, starting at the given time.
func looped(from, times int) *story.Story {
	s := story.New().With(reliable).Asks(1000, 1)
	for i := range times {
		at, token := from+5*i, string(rune('A'+i))
		s.Asks(at, 2).Holds(at+1, 2, token, 9000).Releases(at+2, 2, token)
	}
	return s
}

// passedBehind is like passed, but adds an earlier caller of client 1, which gives up after nine
// grants to client 2.
func passedBehind(times int) *story.Story {
	s := passed(times)
	gaveUp := history.Event{At: ms(1089), Kind: history.Failed, Client: 1, Name: s.Name, Call: 1000, Class: "context"}
	came := history.Event{At: ms(990), Kind: history.Begin, Client: 1, Name: s.Name, Call: 1000, TTL: s.MaxTTL}
	s.Events = slices.Insert(s.Events, 2+3*9, gaveUp)
	s.Events = slices.Insert(s.Events, 0, came)
	return s
}

func TestAQueuedCallerMayBeOvertakenOnlyUpToALimit(t *testing.T) {
	end := func(s *story.Story) *story.Story { return s.Calm(5000) }
	polls := passed(19)
	polls.Events[0].Polls = true
	byTry := passed(19)
	byTry.Events[1].Try = true
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"two runs of another client", 0, end(passed(18))},
		{"more", 1, end(passed(19))},
		{"51 grants in a turn of 500 ms, and a turn of nine", 0, end(passedByBacklog(60))},
		{"a backlog that takes longer", 1, end(passedByBacklog(61))},
		{"two turns of a loop", 0, end(looped(2000, 2))},
		{"three turns of a loop", 1, end(looped(2000, 3))},
		{"three turns before it has joined the queue", 0, end(looped(1001, 3))},
		{"two runs, while a caller ahead gives up", 0, end(passedBehind(18))},
		{"more than that", 1, end(passedBehind(19))},
		{"of a caller that does not queue", 0, end(polls)},
		{"by one that does not queue", 0, end(byTry)},
		{"a fault meanwhile", 0, end(passed(19).Fault(1500, "kill", 1, 0).Heals(1600, "kill", 1, 0))},
		{"in real time", 0, end(passed(19).With(func(h *history.Header) { h.Exact = false }))},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Order().Count, "%v", test.s)
		})
	}
}

func TestCommandsPerGrantAreLimited(t *testing.T) {
	for _, test := range []struct {
		commands, wrong int
	}{{200 + 20, 0}, {200 + 25, 1}} {
		s := story.New().With(func(h *history.Header) { h.MaxCost = 2.2 })
		s.Then(500, history.Event{Kind: history.Served, Count: 50}) // too early to be counted
		s.Then(1000, history.Event{Kind: history.Served, Count: 200})
		s.Asks(1100, 1).Holds(1110, 1, "a", 9000).Releases(1120, 1, "a").Asks(1200, 1).Holds(1210, 1, "b", 9000)
		s.Then(1300, history.Event{Kind: history.Served, Count: test.commands})
		require.Equal(t, test.wrong, plancheck.NewChecker(&s.Calm(5000).History).Costs().Count)
	}
}
