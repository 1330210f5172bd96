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
	h.Confirms, h.Tracks, h.MinGrace = true, true, ms(2000)
}

func withoutRules(h *history.Header) { h.Confirms, h.Tracks, h.MinGrace = false, false, 0 }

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

func TestAHolderConfirmsItsLockAfterAReportedLoss(t *testing.T) {
	// flushed returns a history in which node 5 loses the key at 3 s, while client 1 holds the lock.
	flushed := func() *story {
		s := newStory().with(watched).with(options).with(withRules)
		s.asks(0, 1).keeps(5, 5, 1, "a", 10_000).holds(10, 1, "a", 9900).ends(9000, 0)
		return s.fault(3000, plan.Flush, 5, 0).keeps(3000, 5, 1, "a", 3000).heals(3000, plan.Flush, 5, 0)
	}
	partitioned := func(from, to, client int) *story {
		return flushed().fault(from, plan.Partition, 5, client).heals(to, plan.Partition, 5, client)
	}

	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{story: "repaired after 0.5 s", s: flushed().keeps(3500, 5, 1, "a", 10_000)},
		{story: "repaired late", wrong: 1, s: flushed().keeps(3501, 5, 1, "a", 10_000)},
		{story: "never repaired", wrong: 1, s: flushed()},
		{story: "the lock ends in time", s: flushed().loses(3500, 1, "a")},
		{story: "the lock ends late", wrong: 1, s: flushed().loses(3501, 1, "a")},
		{story: "another key blocks the repair", s: flushed().keeps(3001, 5, 2, "b", 5000).repairs(3010, 5)},
		{story: "another node is flushed too", wrong: 1, s: flushed().fault(3010, plan.Flush, 4, 0).heals(3010, plan.Flush, 4, 0)},
		{story: "the holder is paused", s: flushed().fault(2900, plan.PauseClient, 0, 1).heals(3200, plan.PauseClient, 0, 1)},
		{story: "the holder is cut off", s: partitioned(2900, 3200, 1)},
		{story: "the holder may still be reconnecting", s: partitioned(2000, 2900, 1)},
		{story: "the holder has had time to reconnect", wrong: 1, s: partitioned(500, 1000, 1)},
		{story: "another client is cut off", wrong: 1, s: partitioned(2900, 3200, 2)},
		{story: "an earlier release", s: flushed().with(func(h *history.Header) { h.Tracks = false })},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Confirms(&test.s.inOrder().History).Count, "%v", test.s)
		})
	}
}
