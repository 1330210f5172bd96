package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// renewed returns a history of a lock whose keep-alive has the given end time and maximum number of
// extensions. Zero means no limit.
func renewed(until, count int) *story.Story {
	s := story.New().With(func(h *history.Header) { h.Reliable = true }).Asks(0, 1).Holds(10, 1, "a", 900)
	return s.Then(10, history.Event{Kind: history.Renews, Client: 1, Name: "job", Token: "a", Until: ms(until), Count: count})
}

// lostBeside returns a history of a lock with keep-alive that is lost while node 1 is dead. The given
// nodes have its key.
func lostBeside(nodes ...int) *story.Story {
	s := renewed(0, 0)
	for _, node := range nodes {
		s.Keeps(10, node, 1, "a", 1000)
	}
	return s.Fault(100, "kill", 1, 0).Loses(850, 1, "a")
}

func TestALockIsKeptAliveAsItsClientAsked(t *testing.T) {
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"extended and released", 0, renewed(0, 0).Holds(300, 1, "a", 1200).Releases(1100, 1, "a")},
		{"to the limit", 0, renewed(1200, 0).Holds(300, 1, "a", 1200).Loses(1100, 1, "a")},
		{"beyond the limit", 1, renewed(1200, 0).Holds(300, 1, "a", 1201)},
		{"as often as allowed", 0, renewed(0, 1).Holds(300, 1, "a", 1200).Loses(1100, 1, "a")},
		{"once more", 1, renewed(0, 1).Holds(300, 1, "a", 1200).Holds(600, 1, "a", 1500)},
		{"lost without a reason", 1, renewed(0, 0).Loses(850, 1, "a")},
		{"lost after a fault", 0, renewed(0, 0).Fault(100, "kill", 1, 0).Heals(200, "kill", 1, 0).Loses(850, 1, "a")},
		{"lost beside a healthy quorum", 1, lostBeside(2, 3, 4)},
		{"lost with a node of its quorum", 0, lostBeside(1, 2, 3)},
		{"lost long after a fault", 1, renewed(0, 0).Fault(100, "kill", 1, 0).Heals(200, "kill", 1, 0).Holds(1200, 1, "a", 2100).Loses(2050, 1, "a")},
		{"lost on a bad network", 0, renewed(0, 0).With(func(h *history.Header) { h.Reliable = false }).Loses(850, 1, "a")},
		{"a lock that is not kept alive", 0, story.New().With(func(h *history.Header) { h.Reliable = true }).Asks(0, 1).Holds(10, 1, "a", 900).Loses(850, 1, "a")},
		{"in real time", 0, renewed(0, 0).With(func(h *history.Header) { h.Exact = false }).Loses(850, 1, "a")},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.Ends(5000, 0).History).Renewals().Count, "%v", test.s)
		})
	}
}
