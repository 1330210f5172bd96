package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// guarded returns an empty history whose clients have a restart guard of 1 s, on a fast and
// reliable network.
func guarded() *story.Story {
	return story.New().With(func(h *history.Header) {
		h.RestartGuard, h.MinUptime, h.RetryMax = ms(1000), ms(1012), ms(500)
		h.Watched, h.Reliable, h.Quick = true, true, true
	})
}

func TestAGrantNeedsAQuorumOfNodesThatAreOldEnough(t *testing.T) {
	for _, test := range []struct {
		name  string
		wrong int
		s     *story.Story
	}{
		{"a young node completes the quorum", 1, guarded().Starts(0, 3).Votes(500, 1, 2, 3)},
		{"a young node is not needed", 0, guarded().Starts(0, 3).Votes(500, 1, 2, 3, 4)},
		{"at the minimum uptime", 0, guarded().Starts(0, 1, 2, 3).Votes(1012, 1, 2, 3)},
		{"within the drift allowance", 1, guarded().Starts(0, 1, 2, 3).Votes(1011, 1, 2, 3)},
		{"a second restart", 1, guarded().Starts(0, 3).Starts(1050, 3).Votes(1100, 1, 2, 3)},
		{"a restart after the vote", 0, guarded().Votes(500, 1, 2, 3).Starts(600, 3)},
		{"one node votes twice", 1, guarded().Starts(0, 3).Votes(500, 1, 2, 2, 3)},
		{"the loss of a key is no vote", 1, guarded().Starts(0, 3).Votes(500, 1, 2, 3).Keeps(1100, 3, 1, "a", 1100)},
		{"a vote after the grant", 1, guarded().Starts(0, 3).Votes(500, 1, 2, 3).Votes(1300, 4)},
		{"nodes are not watched", 0, guarded().With(func(h *history.Header) { h.Watched = false }).Starts(0, 3)},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := &test.s.Asks(400, 1).Holds(1200, 1, "a", 1400).Releases(1350, 1, "a").Ends(3000, 0).InOrder().History
			require.Equal(t, test.wrong, plancheck.NewChecker(h).YoungVotes().Count, "%v", test.s)
			require.Equal(t, test.wrong, judgedBy(h, plancheck.CheckYoungVote))
		})
	}
}

// judgedBy returns how many of the findings of Judge come from the named check.
func judgedBy(h *history.History, name string) (count int) {
	for _, f := range plancheck.Judge(h, history.Floors{}).Findings {
		if f.Check == name {
			count++
		}
	}
	return count
}
