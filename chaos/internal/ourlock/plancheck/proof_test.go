package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestARegainedKeyCountsOnceAQuorumOfOtherKeysWasReachable(t *testing.T) {
	// repaired returns a history in which nodes 1 to 3 grant the lock, and node 4 is repaired at 1 s. Node 3
	// loses the key at the given time, and the lock ends at 5 s, while nodes 1, 2 and 4 have the key.
	repaired := func(lossAt int) *story.Story {
		s := story.New().With(watched).With(options).With(withRules).Asks(0, 1).Holds(10, 1, "a", 9900)
		s.Keeps(5, 1, 1, "a", 10_000).Keeps(5, 2, 1, "a", 10_000).Keeps(5, 3, 1, "a", lossAt)
		s.Then(1000, history.Event{Kind: history.Kept, Node: 4, Client: 1, Name: "job", Token: "a", Until: ms(10_000), Text: history.AHeal})
		return s.Loses(5000, 1, "a").Ends(12_000, 0)
	}
	// restored returns a history in which nodes 1 to 3 grant the lock. Node 3 loses the key at 1 s, and has it
	// again from 2 s until the lock ends.
	restored := func() *story.Story {
		s := story.New().With(watched).With(options).With(withRules).Asks(0, 1).Holds(10, 1, "a", 9900)
		s.Keeps(5, 1, 1, "a", 10_000).Keeps(5, 2, 1, "a", 10_000).Keeps(5, 3, 1, "a", 1000).Keeps(2000, 3, 1, "a", 10_000)
		return s.Loses(5000, 1, "a").Ends(12_000, 0)
	}
	denial := history.Event{Kind: history.Missing, Node: 3, Client: 1, Name: "job", Token: "a"}
	cutOff := func(s *story.Story, node, until int) *story.Story {
		return s.Fault(1001, plan.Partition, node, 0).Heals(until, plan.Partition, node, 0)
	}

	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{story: "the second loss follows the repair at once", s: repaired(1001)},
		{story: "the second loss comes later", wrong: 1, s: repaired(1400)},
		{story: "the node is unreachable from the repair to its loss", s: cutOff(repaired(4900), 3, 4990)},
		{story: "the node is back long before its loss", wrong: 1, s: cutOff(repaired(4900), 3, 2000)},
		{story: "only a node without the key is unreachable", wrong: 1, s: cutOff(repaired(4900), 5, 4990)},
		{story: "a key returns after its node has denied it", s: restored().Then(1500, denial)},
		{story: "a key returns unnoticed", wrong: 1, s: restored()},
		{story: "a denial overtakes the acquisition", wrong: 1, s: restored().Then(1, denial)},
		{story: "an earlier release", wrong: 1, s: repaired(1001).With(withoutRules)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.InOrder().History).Losses().Count, "%v", test.s)
		})
	}
}
