package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
)

func honesty(s *story.Story, floors history.Floors) []string {
	x := check.NewIndex(&s.History)
	return x.Honesty(floors, x.Activity())
}

func TestARunMustReachTheMinimumActivity(t *testing.T) {
	s := story.New().
		Fault(0, "kill", 1, 0).Fault(0, "pause", 2, 0).
		Asks(0, 1).Seen(5, "kill", 1, 0).Holds(10, 1, "a", 500).
		Asks(20, 2).Releases(30, 1, "a").Holds(40, 2, "b", 500).Releases(50, 2, "b").
		Asks(60, 3).Fails(70, 3, "no quorum", 0).
		Asks(80, 1).Fails(90, 1, "context", 0).Asks(95, 1).Holds(96, 1, "c", 500).
		Healed(97)
	a := check.NewIndex(&s.History).Activity()
	require.Equal(t, 3, a.Grants)
	require.Equal(t, 0, a.GrantsHealed)
	require.Equal(t, 1, a.Contended, "only client 2 met another one")
	require.Equal(t, map[string]check.FaultCount{"kill": {Struck: 1, Seen: 1}, "pause": {Struck: 1}}, a.Faults)

	require.Empty(t, honesty(s, history.Floors{Grants: 3, Contended: 1, Faults: 1}))
	require.Equal(t, []string{
		"too few grants (3, need 4)", "too few contended acquire calls (1, need 2)",
		"too few verified faults (1, need 2)", "too few grants after the faults ended (0, need 1)",
	}, honesty(s, history.Floors{Grants: 4, Contended: 2, Faults: 2, Healed: 1}))
}

func TestMeasuredClockDriftMustSatisfyA1(t *testing.T) {
	slowClient := func(s *story.Story, lag int) *story.Story { return s.Measures(0, 0, 1, 0).Measures(1000, 0, 1, -lag) }
	fastNode := func(s *story.Story, lead int) *story.Story {
		return s.Measures(0, 2, 0, 500).Measures(1000, 2, 0, 500+lead)
	}
	real := func(h *history.Header) { h.Exact = false }
	for _, test := range []struct {
		story  string
		broken bool
		s      *story.Story
	}{
		{"far apart is not fast", false, fastNode(story.New(), 0)},
		{"a node that is fast", true, fastNode(story.New(), 11)},
		{"a node that is not too fast", false, fastNode(story.New(), 10)},
		{"a client that is slow", true, slowClient(story.New(), 11)},
		{"a client that is not too slow", false, slowClient(story.New(), 10)},
		{"both together", true, slowClient(fastNode(story.New(), 6), 6).InOrder()},
		{"both, little", false, slowClient(fastNode(story.New(), 4), 5).InOrder()},
		{"a node that is slow", false, fastNode(story.New(), -900)},
		{"a client that is fast", false, slowClient(story.New(), -900)},
		{"a node's clock that was set", true, story.New().Measures(5, 1, 0, 0).Measures(5, 1, 0, 50)},
		{"noise in real time", false, fastNode(story.New().With(real), 50)},
		{"no noise in real time", true, fastNode(story.New().With(real), 70)},
	} {
		t.Run(test.story, func(t *testing.T) {
			missing := honesty(test.s, history.Floors{})
			require.Equal(t, test.broken, len(missing) > 0, "%v", missing)
			test.s.Class = history.OutOfModel
			require.Empty(t, honesty(test.s, history.Floors{}))
		})
	}
}
