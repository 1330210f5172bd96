package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func watched(h *history.Header)  { h.Watched = true }
func reliable(h *history.Header) { h.Reliable = true }

// In these histories, a key is set within 50 ms of its request and lives for up to 1.01 s.
func TestARefusalMustNameAPossibleHolder(t *testing.T) {
	held := history.IsHeld
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"the holder", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Tries(20, 2).Fails(30, 2, held, 1)},
		{"another client", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Tries(20, 2).Fails(30, 2, held, 3)},
		{"no name", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Tries(20, 2).Fails(30, 2, held, 0)},
		{"a stranger", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Tries(20, 2).Fails(30, 2, held, 99)},
		{"the holder of another lock", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 900).OtherLock().Tries(20, 2).Fails(30, 2, held, 1)},
		{"the caller itself", 0, story.New().Asks(0, 1).Tries(20, 2).Fails(30, 2, held, 1).Holds(40, 1, "a", 900)},
		{"a client that asks only later", 1, story.New().Tries(20, 2).Fails(30, 2, held, 1).Asks(40, 1)},
		{"whose keys may be left", 0, story.New().Asks(0, 1).Fails(10, 1, "no quorum", 0).Tries(1070, 2).Fails(1080, 2, held, 1)},
		{"whose keys must be gone", 1, story.New().Asks(0, 1).Fails(10, 1, "no quorum", 0).Tries(1071, 2).Fails(1080, 2, held, 1)},
		{"a released lock's keys", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Releases(20, 1, "a").Tries(1080, 2).Fails(1090, 2, held, 1)},
		{"a released lock's keys, too late", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Releases(20, 1, "a").Tries(1081, 2).Fails(1090, 2, held, 1)},
		{"what a heal may have delivered", 0, story.New().Fault(0, "pause", 1, 0).Asks(0, 1).Fails(10, 1, "no quorum", 0).
			Heals(5000, "pause", 1, 0).Tries(6060, 2).Fails(6070, 2, held, 1)},
		{"what a heal delivered long ago", 1, story.New().Fault(0, "pause", 1, 0).Asks(0, 1).Fails(10, 1, "no quorum", 0).
			Heals(5000, "pause", 1, 0).Tries(6061, 2).Fails(6070, 2, held, 1)},

		{"a key that a node keeps", 0, story.New().With(watched).Asks(0, 1).Fails(10, 1, "no quorum", 0).
			Keeps(5, 1, 1, "x", 1005).Tries(900, 2).Fails(910, 2, held, 1)},
		{"a key that no node keeps any more", 1, story.New().With(watched).Asks(0, 1).Fails(10, 1, "no quorum", 0).
			Keeps(5, 1, 1, "x", 1005).Deletes(15, 1, "x", "x").Tries(900, 2).Fails(910, 2, held, 1)},
		{"a key beside one that was deleted before", 0, story.New().With(watched).Asks(0, 1).Fails(10, 1, "no quorum", 0).
			Keeps(5, 1, 1, "x", 1005).Deletes(15, 1, "y", "y").Tries(900, 2).Fails(910, 2, held, 1)},
		{"a key that was replaced", 1, story.New().With(watched).Asks(0, 1).Fails(10, 1, "no quorum", 0).
			Keeps(5, 1, 1, "x", 1005).Keeps(20, 1, 2, "y", 1020).Tries(900, 3).Fails(910, 3, held, 1)},
		{"a key of an unknown owner", 0, story.New().With(watched).
			Keeps(5, 1, 0, "x", 1005).Tries(900, 2).Fails(910, 2, held, 1)},
		{"a key delivered late", 0, story.New().With(watched).Asks(0, 1).Fails(10, 1, "no quorum", 0).
			Keeps(5000, 1, 1, "x", 6000).Tries(5100, 2).Fails(5110, 2, held, 1)},

		{"itself, by another lock", 0, story.New().With(reliable).Asks(0, 1).Holds(10, 1, "a", 900).Tries(20, 1).Fails(30, 1, held, 1)},
		{"itself, by another attempt", 0, story.New().With(reliable).Asks(0, 1).Tries(20, 1).Fails(30, 1, held, 1)},
		{"itself, by its own orphan", 1, story.New().With(reliable).Asks(0, 1).Fails(10, 1, "no quorum", 0).Tries(20, 1).Fails(30, 1, held, 1)},
		{"itself, by nothing", 1, story.New().With(reliable).Tries(20, 1).Fails(30, 1, held, 1)},
		{"itself, by a former process", 0, story.New().With(reliable).Asks(0, 1).Crashes(10, 1).Tries(20, 1).Fails(30, 1, held, 1)},
		{"itself, by a process long gone", 1, story.New().With(reliable).Asks(0, 1).Crashes(10, 1).Tries(1071, 1).Fails(1080, 1, held, 1)},
		{"itself, by what a network doubled", 0, story.New().Asks(0, 1).Fails(10, 1, "no quorum", 0).Tries(20, 1).Fails(30, 1, held, 1)},
		{"no other failure needs a holder", 0, story.New().Tries(20, 2).Fails(30, 2, "no quorum", 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			s := plancheck.NewChecker(&test.s.History).Skip()
			require.Equal(t, test.wrong, s.Wrong.Count, "%v\n%+v", test.s, s)
		})
	}
}

func TestOneOfSeveralConcurrentContendersMustAcquire(t *testing.T) {
	held := history.IsHeld
	start := func() *story.Story { return story.New().With(reliable).Tries(2000, 1).Tries(2010, 2).Tries(2050, 3) }
	all := func(s *story.Story, class string) *story.Story {
		return s.Fails(2060, 1, class, 2).Fails(2061, 2, class, 3).Fails(2062, 3, class, 1)
	}
	real := func(h *history.Header) { h.Exact = false }
	// Client 1 sets its key on the given number of nodes, but its call fails.
	slow := func(nodes int) *story.Story {
		s := start().With(watched)
		for node := 1; node <= nodes; node++ {
			s.Keeps(2050+node, node, 1, "a", 3000)
		}
		return s.Fails(2060, 2, held, 1).Fails(2061, 3, held, 1).Fails(2062, 1, "no quorum", 0)
	}
	for _, test := range []struct {
		story         string
		groups, wrong int
		s             *story.Story
	}{
		{"one holds", 1, 0, start().Holds(2051, 1, "a", 2900).Fails(2060, 2, held, 1).Fails(2060, 3, held, 1)},
		{"all point at each other", 1, 1, all(start(), held)},
		{"none comes to a decision", 1, 1, all(start(), "no quorum")},
		{"none comes to a decision in real time", 0, 0, all(start().With(real), "no quorum")},
		{"all point at each other in real time", 1, 1, all(start().With(real), held)},
		{"one has a quorum, too late", 1, 0, slow(3)},
		{"one has a quorum, too late, in a quick network", 1, 1, slow(3).With(func(h *history.Header) { h.Quick = true })},
		{"one has less than a quorum", 1, 1, slow(2)},
		{"one was cancelled", 0, 0, start().Fails(2060, 1, held, 2).Fails(2060, 2, "context", 0).Fails(2060, 3, held, 1)},
		{"the network is not reliable", 0, 0, all(start().With(func(h *history.Header) { h.Reliable = false }), held)},
		{"one waits", 0, 0, all(story.New().With(reliable).Tries(2000, 1).Asks(2010, 2).Tries(2050, 3), held)},
		{"one begins later", 0, 0, all(story.New().With(reliable).Tries(2000, 1).Tries(2010, 2).Tries(2051, 3), held)},
		{"a key may be left from before", 0, 0, all(story.New().With(reliable).Asks(900, 1).Fails(940, 1, "context", 0).Tries(2000, 1).Tries(2010, 2).Tries(2050, 3), held)},
		{"no key can be left from before", 1, 1, all(story.New().With(reliable).Asks(900, 1).Fails(939, 1, "context", 0).Tries(2000, 1).Tries(2010, 2).Tries(2050, 3), held)},
		{"a node is down", 0, 0, all(story.New().With(reliable).Fault(100, "kill", 1, 0).Tries(2000, 1).Tries(2010, 2).Tries(2050, 3), held)},
		{"a node is struck twice, and healed once", 0, 0, all(story.New().With(reliable).Fault(100, "kill", 1, 0).Fault(200, "kill", 1, 0).Heals(300, "kill", 1, 0).
			Tries(2000, 1).Tries(2010, 2).Tries(2050, 3), held)},
		{"a node was down", 1, 1, all(story.New().With(reliable).Fault(100, "kill", 1, 0).Heals(300, "kill", 1, 0).Tries(2000, 1).Tries(2010, 2).Tries(2050, 3), held)},
		{"a contender is paused", 0, 0, all(story.New().With(reliable).Fault(100, "pause-client", 0, 2).Tries(2000, 1).Tries(2010, 2).Tries(2050, 3), held)},
		{"another client is paused", 1, 1, all(story.New().With(reliable).Fault(100, "pause-client", 0, 4).Tries(2000, 1).Tries(2010, 2).Tries(2050, 3), held)},
		{"a contender crashes", 0, 0, start().Fails(2060, 1, held, 2).Crashes(2061, 2).Fails(2062, 3, held, 1)},
	} {
		t.Run(test.story, func(t *testing.T) {
			s := plancheck.NewChecker(&test.s.History).Skip()
			require.Equal(t, test.groups, s.Groups, "%v\n%+v", test.s, s)
			require.Equal(t, test.wrong, s.Wrong.Count, "%v\n%+v", test.s, s)
		})
	}
}

func TestAClientMayNameItselfWhileAVeryLateSetKeepsItsKey(t *testing.T) {
	wrong := func(lateBy int, isSet bool) int {
		s := story.New().With(reliable).With(watched).With(func(h *history.Header) { h.LateBy = ms(lateBy) })
		s.Fault(0, "late-deliver", 1, 0).Asks(0, 1).Fails(60, 1, history.NoQuorum, 0).Heals(100, "late-deliver", 1, 0)
		if isSet {
			s.Keeps(3000, 1, 1, "x", 4000)
		}
		return plancheck.NewChecker(&s.Tries(3500, 1).Fails(3510, 1, history.IsHeld, 1).History).Skip().Wrong.Count
	}
	require.Zero(t, wrong(3000, true))
	require.Equal(t, 1, wrong(3000, false), "no node has a key of the client")
	require.Equal(t, 1, wrong(2000, true), "no fault explains the key")
}
