package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// guarded returns an empty history whose clients have a restart guard of 1 s, on a fast and
// reliable network.
func guarded() *story {
	return newStory().with(func(h *history.Header) {
		h.RestartGuard, h.MinUptime, h.RetryMax = ms(1000), ms(1012), ms(500)
		h.Watched, h.Reliable, h.Quick = true, true, true
	})
}

// starts adds a server restart on each of the nodes.
func (s *story) starts(at int, nodes ...int) *story {
	for _, node := range nodes {
		s.then(at, history.Event{Kind: history.Started, Node: node, Until: ms(at) + s.MinUptime})
	}
	return s
}

// votes makes each of the nodes store the key of client 1's token "a".
func (s *story) votes(at int, nodes ...int) *story {
	for _, node := range nodes {
		s.keeps(at, node, 1, "a", at+1000)
	}
	return s
}

func TestAGrantNeedsAQuorumOfNodesThatAreOldEnough(t *testing.T) {
	for _, test := range []struct {
		name  string
		wrong int
		s     *story
	}{
		{"a young node completes the quorum", 1, guarded().starts(0, 3).votes(500, 1, 2, 3)},
		{"a young node is not needed", 0, guarded().starts(0, 3).votes(500, 1, 2, 3, 4)},
		{"at the minimum uptime", 0, guarded().starts(0, 1, 2, 3).votes(1012, 1, 2, 3)},
		{"within the drift allowance", 1, guarded().starts(0, 1, 2, 3).votes(1011, 1, 2, 3)},
		{"a second restart", 1, guarded().starts(0, 3).starts(1050, 3).votes(1100, 1, 2, 3)},
		{"a restart after the vote", 0, guarded().votes(500, 1, 2, 3).starts(600, 3)},
		{"one node votes twice", 1, guarded().starts(0, 3).votes(500, 1, 2, 2, 3)},
		{"the loss of a key is no vote", 1, guarded().starts(0, 3).votes(500, 1, 2, 3).keeps(1100, 3, 1, "a", 1100)},
		{"a vote after the grant", 1, guarded().starts(0, 3).votes(500, 1, 2, 3).votes(1300, 4)},
		{"nodes are not watched", 0, guarded().with(func(h *history.Header) { h.Watched = false }).starts(0, 3)},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := &test.s.asks(400, 1).holds(1200, 1, "a", 1400).releases(1350, 1, "a").ends(3000, 0).inOrder().History
			require.Equal(t, test.wrong, check.YoungVotes(h).Count, "%v", test.s)
			require.Equal(t, test.wrong, judgedBy(h, check.CheckYoungVote))
		})
	}
}

// judgedBy returns how many of the findings of Judge come from the named check.
func judgedBy(h *history.History, name string) (count int) {
	for _, f := range check.Judge(h, history.Floors{}).Findings {
		if f.Check == name {
			count++
		}
	}
	return count
}
