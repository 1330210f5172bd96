package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// kept returns a history in which the given number of nodes keep a lock's key. The holder reports
// the lock lost at 500 ms, before its expiry at 990 ms.
func kept(nodes int) *story.Story {
	s := story.New().With(watched).Asks(0, 1)
	for n := range nodes {
		s.Keeps(5, n+1, 1, "a", 1000)
	}
	return s.Holds(10, 1, "a", 990).Loses(500, 1, "a").Ends(3000, 0)
}

func TestAHolderMustBeNotifiedOfALossOnTime(t *testing.T) {
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"told in time", 0, story.New().Asks(0, 2).Holds(10, 2, "a", 500).Loses(450, 2, "a").Ends(3000, 0)},
		{"told in the instant of the end", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 500).Loses(500, 1, "a").Ends(3000, 0)},
		{"told late", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 500).Loses(501, 1, "a").Ends(3000, 0)},
		{"never told", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 500).Ends(3000, 0)},
		{"released", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 500).Releases(499, 1, "a").Ends(3000, 0)},
		{"crashed", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 500).Crashes(499, 1).Ends(3000, 0)},
		{"the run ended before", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 500).Ends(400, 0)},
		{"paused meanwhile", 0, story.New().Asks(0, 1).Fault(5, "pause-client", 0, 1).Holds(10, 1, "a", 500).Heals(900, "pause-client", 0, 1).Loses(900, 1, "a").Ends(3000, 0)},
		{"in real time", 0, story.New().With(func(h *history.Header) { h.Exact = false }).Asks(0, 1).Holds(10, 1, "a", 500).Ends(3000, 0)},

		{"over when granted", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 10).Releases(11, 1, "a").Ends(3000, 0)},
		{"extended", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 500).Holds(100, 1, "a", 600).Releases(110, 1, "a").Ends(3000, 0)},
		{"shortened", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 500).Holds(100, 1, "a", 400).Releases(110, 1, "a").Ends(3000, 0)},

		{"lost early, a minority keeps it", 0, kept(2)},
		{"lost early, a quorum keeps it", 1, kept(3)},
		{"lost early, nodes not watched", 0, kept(3).With(func(h *history.Header) { h.Watched = false })},
		{"lost early, the third has just got it", 0, kept(2).Keeps(480, 3, 1, "a", 1400).InOrder()},
		{"lost early, the third had just lost it", 0, kept(3).Deletes(490, 3, "a", "a").InOrder()},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Losses().Count, "%v", test.s)
		})
	}
}

func TestNothingIsExtendedAfterItsRelease(t *testing.T) {
	prolongs := func(s *story.Story, at int, token string) *story.Story {
		return s.Then(at, history.Event{Kind: history.Prolongs, Client: 1, Node: 2, Name: "job", Token: token, Text: "an extension"})
	}
	s := prolongs(story.New().Asks(0, 1).Holds(10, 1, "a", 500), 20, "a").Releases(30, 1, "a")
	require.Zero(t, plancheck.NewChecker(&s.History).Prolonged().Count)
	require.Zero(t, plancheck.NewChecker(&prolongs(s, 40, "b").History).Prolonged().Count, "another lock")
	found := plancheck.NewChecker(&prolongs(s, 50, "a").History).Prolonged()
	require.Equal(t, 1, found.Count)
	require.Equal(t, "node 2 was sent an extension of token a after its release", found.List[0].Text)
}
