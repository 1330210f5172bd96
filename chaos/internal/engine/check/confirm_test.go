package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// withRules marks a history of clients that confirm their locks, and have a grace of 2 s.
func withRules(h *history.Header) {
	h.Backend, h.MaxTTL, h.Margin = "sim", ms(10_000), ms(1000)
	h.Confirms, h.MinGrace = true, ms(2000)
}

func withoutRules(h *history.Header) { h.Confirms, h.MinGrace = false, 0 }

// kills adds a restart of each node.
func (s *story) kills(from, to int, nodes ...int) *story {
	for _, node := range nodes {
		s.fault(from, plan.Kill, node, 0).heals(to, plan.Kill, node, 0)
	}
	return s
}

func TestAHolderConfirmsItsLockOnANodeThatIsBack(t *testing.T) {
	// restarted returns a history in which node 5 is back at 1 s, while client 1 holds the lock.
	restarted := func() *story {
		s := newStory().with(watched).with(options).with(withRules)
		return s.asks(0, 1).holds(10, 1, "a", 9900).kills(500, 1000, 5).ends(9000, 0)
	}
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{story: "repaired", s: restarted().keeps(1050, 5, 1, "a", 10_000)},
		{story: "never repaired", wrong: 1, s: restarted()},
		{story: "repaired late", wrong: 1, s: restarted().keeps(2400, 5, 1, "a", 10_000)},
		{story: "only another node is extended", wrong: 1, s: restarted().keeps(1050, 4, 1, "a", 10_000)},
		{story: "the confirmation ends the lock", s: restarted().loses(1050, 1, "a")},
		{story: "another key blocks the repair", s: restarted().keeps(1010, 5, 2, "b", 5000).repairs(1050, 5)},
		{story: "another key is there, but the holder never asks", wrong: 1, s: restarted().keeps(1010, 5, 2, "b", 5000)},
		{story: "another key was there earlier", wrong: 1, s: restarted().keeps(1010, 5, 2, "b", 1020).repairs(1050, 5)},
		{story: "a further fault follows", s: restarted().fault(1010, plan.Partition, 5, 0)},
		{story: "an earlier release", s: restarted().with(withoutRules)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Confirms(&test.s.inOrder().History).Count, "%v", test.s)
		})
	}
}
