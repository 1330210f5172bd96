package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

func TestARegainedKeyCountsOnceAQuorumOfOtherKeysWasReachable(t *testing.T) {
	// repaired returns a history in which nodes 1 to 3 grant the lock, and node 4 is repaired at 1 s. Node 3
	// loses the key at the given time, and the lock ends at 5 s, while nodes 1, 2 and 4 have the key.
	repaired := func(lossAt int) *story {
		s := newStory().with(watched).with(options).with(withRules).asks(0, 1).holds(10, 1, "a", 9900)
		s.keeps(5, 1, 1, "a", 10_000).keeps(5, 2, 1, "a", 10_000).keeps(5, 3, 1, "a", lossAt)
		s.then(1000, history.Event{Kind: history.Kept, Node: 4, Client: 1, Name: "job", Token: "a", Until: ms(10_000), Text: history.AHeal})
		return s.loses(5000, 1, "a").ends(12_000, 0)
	}
	// restored returns a history in which nodes 1 to 3 grant the lock. Node 3 loses the key at 1 s, and has it
	// again from 2 s until the lock ends.
	restored := func() *story {
		s := newStory().with(watched).with(options).with(withRules).asks(0, 1).holds(10, 1, "a", 9900)
		s.keeps(5, 1, 1, "a", 10_000).keeps(5, 2, 1, "a", 10_000).keeps(5, 3, 1, "a", 1000).keeps(2000, 3, 1, "a", 10_000)
		return s.loses(5000, 1, "a").ends(12_000, 0)
	}
	denial := history.Event{Kind: history.Missing, Node: 3, Client: 1, Name: "job", Token: "a"}
	cutOff := func(s *story, node, until int) *story {
		return s.fault(1001, plan.Partition, node, 0).heals(until, plan.Partition, node, 0)
	}

	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{story: "the second loss follows the repair at once", s: repaired(1001)},
		{story: "the second loss comes later", wrong: 1, s: repaired(1400)},
		{story: "the node is unreachable from the repair to its loss", s: cutOff(repaired(4900), 3, 4990)},
		{story: "the node is back long before its loss", wrong: 1, s: cutOff(repaired(4900), 3, 2000)},
		{story: "only a node without the key is unreachable", wrong: 1, s: cutOff(repaired(4900), 5, 4990)},
		{story: "a key returns after its node has denied it", s: restored().then(1500, denial)},
		{story: "a key returns unnoticed", wrong: 1, s: restored()},
		{story: "a denial overtakes the acquisition", wrong: 1, s: restored().then(1, denial)},
		{story: "an earlier release", wrong: 1, s: repaired(1001).with(withoutRules)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Losses(&test.s.inOrder().History).Count, "%v", test.s)
		})
	}
}
