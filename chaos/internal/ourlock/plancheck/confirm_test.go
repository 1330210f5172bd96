package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// withRules marks a history of clients that confirm their locks, and have a grace of 2 s.
func withRules(h *history.Header) {
	h.Backend, h.MaxTTL, h.Margin = "sim", ms(10_000), ms(1000)
	h.Confirms, h.Tracks, h.MinGrace = true, true, ms(2000)
}

func withoutRules(h *history.Header) { h.Confirms, h.Tracks, h.MinGrace = false, false, 0 }

func TestAHolderConfirmsItsLockOnANodeThatIsBack(t *testing.T) {
	// restarted returns a history in which node 5 is back at 1 s, while client 1 holds the lock.
	restarted := func() *story.Story {
		s := story.New().With(watched).With(options).With(withRules)
		return s.Asks(0, 1).Holds(10, 1, "a", 9900).Kills(500, 1000, 5).Ends(9000, 0)
	}
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{story: "repaired", s: restarted().Keeps(1050, 5, 1, "a", 10_000)},
		{story: "never repaired", wrong: 1, s: restarted()},
		{story: "repaired late", wrong: 1, s: restarted().Keeps(2400, 5, 1, "a", 10_000)},
		{story: "only another node is extended", wrong: 1, s: restarted().Keeps(1050, 4, 1, "a", 10_000)},
		{story: "the confirmation ends the lock", s: restarted().Loses(1050, 1, "a")},
		{story: "another key blocks the repair", s: restarted().Keeps(1010, 5, 2, "b", 5000).Repairs(1050, 5)},
		{story: "another key is there, but the holder never asks", wrong: 1, s: restarted().Keeps(1010, 5, 2, "b", 5000)},
		{story: "another key was there earlier", wrong: 1, s: restarted().Keeps(1010, 5, 2, "b", 1020).Repairs(1050, 5)},
		{story: "a further fault follows", s: restarted().Fault(1010, plan.Partition, 5, 0)},
		{story: "an earlier release", s: restarted().With(withoutRules)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.InOrder().History).Confirmations().Count, "%v", test.s)
		})
	}
}

func TestAHolderConfirmsItsLockAfterAReportedLoss(t *testing.T) {
	// flushed returns a history in which node 5 loses the key at 3 s, while client 1 holds the lock.
	flushed := func() *story.Story {
		s := story.New().With(watched).With(options).With(withRules)
		s.Asks(0, 1).Keeps(5, 5, 1, "a", 10_000).Holds(10, 1, "a", 9900).Ends(9000, 0)
		return s.Fault(3000, plan.Flush, 5, 0).Keeps(3000, 5, 1, "a", 3000).Heals(3000, plan.Flush, 5, 0)
	}
	partitioned := func(from, to, client int) *story.Story {
		return flushed().Fault(from, plan.Partition, 5, client).Heals(to, plan.Partition, 5, client)
	}

	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{story: "repaired after 0.5 s", s: flushed().Keeps(3500, 5, 1, "a", 10_000)},
		{story: "repaired late", wrong: 1, s: flushed().Keeps(3501, 5, 1, "a", 10_000)},
		{story: "never repaired", wrong: 1, s: flushed()},
		{story: "the lock ends in time", s: flushed().Loses(3500, 1, "a")},
		{story: "the lock ends late", wrong: 1, s: flushed().Loses(3501, 1, "a")},
		{story: "another key blocks the repair", s: flushed().Keeps(3001, 5, 2, "b", 5000).Repairs(3010, 5)},
		{story: "another node is flushed too", wrong: 1, s: flushed().Fault(3010, plan.Flush, 4, 0).Heals(3010, plan.Flush, 4, 0)},
		{story: "the holder is paused", s: flushed().Fault(2900, plan.PauseClient, 0, 1).Heals(3200, plan.PauseClient, 0, 1)},
		{story: "the holder is cut off", s: partitioned(2900, 3200, 1)},
		{story: "the holder may still be reconnecting", s: partitioned(2000, 2900, 1)},
		{story: "the holder has had time to reconnect", wrong: 1, s: partitioned(500, 1000, 1)},
		{story: "another client is cut off", wrong: 1, s: partitioned(2900, 3200, 2)},
		{story: "an earlier release", s: flushed().With(func(h *history.Header) { h.Tracks = false })},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.InOrder().History).Confirmations().Count, "%v", test.s)
		})
	}
}
