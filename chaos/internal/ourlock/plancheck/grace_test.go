package plancheck_test

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// heldUntilOutage returns a history in which client 1 holds the lock until 1.5 s.
func heldUntilOutage() *story.Story {
	s := story.New().With(watched).With(options).With(withRules)
	return s.Asks(0, 1).Holds(10, 1, "a", 9900).Loses(1500, 1, "a")
}

func TestAWaiterHoldsBackAfterTheOutageOfAMajority(t *testing.T) {
	outage := func() *story.Story { return heldUntilOutage().Kills(1000, 2000, 1, 2, 3) }
	granted := func(s *story.Story, at int) *story.Story { return s.Holds(at, 2, "b", 12_000) }
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{story: "after its grace", s: granted(outage().Asks(100, 2), 4010)},
		{story: "within its grace", wrong: 1, s: granted(outage().Asks(100, 2), 3990)},
		{story: "a call that began in the outage", s: granted(outage().Asks(1600, 2), 2010)},
		{story: "TryAcquire", s: granted(outage().Tries(100, 2), 2010)},
		{story: "SkipHeld", s: granted(outage().Asks(100, 2).SkippingHeld(), 2010)},
		{story: "a minority was down", s: granted(heldUntilOutage().Kills(1000, 2000, 1, 2).Asks(100, 2), 2010)},
		{story: "an outage between two dials", s: granted(heldUntilOutage().Kills(1000, 1100, 1, 2, 3).Asks(100, 2), 2010)},
		{story: "an earlier release", s: granted(outage().Asks(100, 2), 2010).With(withoutRules)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.InOrder().History).Graces().Count, "%v", test.s)
		})
	}
}

func TestAWaiterMayKeepItsKeysOnlyForItsGrace(t *testing.T) {
	outage := func() *story.Story { return heldUntilOutage().Kills(1000, 2000, 1, 2, 3) }
	minority := func() *story.Story { return heldUntilOutage().Kills(1000, 2000, 1, 2) }
	leftOver := func(s *story.Story, until int) *story.Story {
		return s.Keeps(5, 5, 1, "a", 10_000).Deletes(until, 5, "a", "a")
	}
	// In an attempt, client 2 sets its key on the first nodes at 2 s, and gets no lock.
	type attempt struct{ nodes, returned, deleted int }
	ending := func(s *story.Story, a attempt) *story.Story {
		for node := 1; node <= a.nodes; node++ {
			s.Keeps(2010, node, 2, "b", 12_000).Deletes(a.deleted, node, "b", "b")
		}
		return s.Fails(a.returned, 2, history.IsHeld, 0).Calm(15_000).With(func(h *history.Header) { h.Prompt = true })
	}
	inGrace := attempt{nodes: 3, returned: 3900, deleted: 3910}
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{story: "until it gives up", s: ending(outage().Asks(100, 2), inGrace)},
		{story: "after it has given up", wrong: 3, s: ending(outage().Asks(100, 2), attempt{nodes: 3, returned: 2500, deleted: 3910})},
		{story: "beyond its grace", wrong: 3, s: ending(outage().Asks(100, 2), attempt{nodes: 3, returned: 7000, deleted: 7010})},
		{story: "without a quorum", wrong: 2, s: ending(outage().Asks(100, 2), attempt{nodes: 2, returned: 3900, deleted: 3910})},
		{story: "TryAcquire", wrong: 3, s: ending(outage().Tries(100, 2), inGrace)},
		{story: "SkipHeld", wrong: 3, s: ending(outage().Asks(100, 2).SkippingHeld(), inGrace)},
		{story: "a minority was down", wrong: 3, s: ending(minority().Asks(100, 2), inGrace)},
		{story: "a minority was down, and the holder has a key", s: ending(leftOver(minority(), 3000).Asks(100, 2), inGrace)},
		{story: "a minority was down, and that key is gone", wrong: 3, s: ending(leftOver(minority(), 1900).Asks(100, 2), inGrace)},
		{story: "the holder has a key, and no node was down", wrong: 3, s: ending(leftOver(heldUntilOutage(), 3000).Asks(100, 2), inGrace)},
		{story: "an earlier release", wrong: 3, s: ending(outage().Asks(100, 2), inGrace).With(withoutRules)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.InOrder().History).Undone().Count, "%v", test.s)
		})
	}
}

func TestOnlyNodesThatWereAwayExcuseAWaitersKeys(t *testing.T) {
	// A fault hits nodes 1 to 3, for one client or for all.
	type fault struct {
		name, reply          string
		from, to, by, client int
	}
	loading := func(from, to int) fault { return fault{name: plan.ErrorReply, reply: "LOADING", from: from, to: to} }
	busy := func(from, to int) fault { return fault{name: plan.ErrorReply, reply: "BUSY", from: from, to: to} }
	kill := fault{name: plan.Kill, from: 1000, to: 1100}

	// Client 2 waits from the start, sets its key on those nodes just after 4 s, and gets no lock. Its grace
	// takes 2 s, and the rollback may take another 1.1 s.
	for _, test := range []struct {
		story   string
		faults  []fault
		deleted int // 5900 by default
		wrong   int
	}{
		{story: "loading", faults: []fault{loading(3900, 4000)}},
		{story: "beyond the grace after loading", faults: []fault{loading(3900, 4000)}, deleted: 7800, wrong: 3},
		{story: "loading that ended long ago", faults: []fault{loading(1000, 2000)}, wrong: 3},
		{story: "another error reply", faults: []fault{busy(1000, 4000)}, wrong: 3},
		{story: "a full disk", faults: []fault{{name: plan.DiskFull, from: 1000, to: 4000}}, wrong: 3},
		{story: "connections that end", faults: []fault{{name: plan.Reset, from: 1000, to: 4000}}, wrong: 3},

		{story: "a restart long ago", faults: []fault{kill}, wrong: 3},
		{story: "a restart, and then loading", faults: []fault{kill, loading(1100, 4000)}},
		{story: "a restart, and then only errors", faults: []fault{kill, busy(1200, 2500), busy(2600, 4000)}},
		{story: "a restart, answers, and then errors", faults: []fault{kill, busy(1700, 4000)}, wrong: 3},
		{story: "a restart, and then late answers", faults: []fault{kill, {name: plan.Slow, from: 1100, to: 4000, by: 20}}, wrong: 3},

		{story: "a long pause", faults: []fault{{name: plan.Pause, from: 3450, to: 4000}}},
		{story: "a short pause", faults: []fault{{name: plan.Pause, from: 3550, to: 4000}}, wrong: 3},
		{story: "two short pauses", faults: []fault{{name: plan.Pause, from: 3300, to: 3600}, {name: plan.Pause, from: 3700, to: 4000}}, wrong: 3},
		{story: "short faults in a row", faults: []fault{{name: plan.DropReply, from: 3300, to: 3690}, {name: plan.Pause, from: 3700, to: 4000}}},
		{story: "a short loss of requests", faults: []fault{{name: plan.DropRequest, from: 3700, to: 4000}}, wrong: 3},
		{story: "a partition", faults: []fault{{name: plan.Partition, from: 3000, to: 4000, client: 2}}},
		{story: "another client's partition", faults: []fault{{name: plan.Partition, from: 3000, to: 4000, client: 3}}, wrong: 3},
		{story: "replies after the timeout", faults: []fault{{name: plan.Slow, from: 3000, to: 4000, by: 80}}},
		{story: "replies within the timeout", faults: []fault{{name: plan.Slow, from: 3000, to: 4000, by: 20}}, wrong: 3},
	} {
		t.Run(test.story, func(t *testing.T) {
			s := heldUntilOutage().Asks(100, 2).With(func(h *history.Header) { h.Backend, h.Prompt = "sim", true })
			deleted := cmp.Or(test.deleted, 5900)
			for node := 1; node <= 3; node++ {
				for _, f := range test.faults {
					size := &history.FaultSize{By: ms(f.by), Reply: f.reply}
					s.Then(f.from, history.Event{Kind: history.Fault, Fault: f.name, Node: node, Client: f.client, Size: size})
					s.Heals(f.to, f.name, node, f.client)
				}
				s.Keeps(4010, node, 2, "b", 14_000).Deletes(deleted, node, "b", "b")
			}
			s.Fails(deleted-10, 2, history.IsHeld, 0).Calm(15_000)

			require.Equal(t, test.wrong, plancheck.NewChecker(&s.InOrder().History).Undone().Count, "%v", s)
		})
	}
}
