package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// heldUntilOutage returns a history in which client 1 holds the lock until 1.5 s.
func heldUntilOutage() *story {
	s := newStory().with(watched).with(options).with(withRules)
	return s.asks(0, 1).holds(10, 1, "a", 9900).loses(1500, 1, "a")
}

// skippingHeld gives the latest call the option SkipHeld.
func (s *story) skippingHeld() *story {
	s.Events[len(s.Events)-1].Text = history.SkipHeld
	return s
}

func TestAWaiterHoldsBackAfterTheOutageOfAMajority(t *testing.T) {
	outage := func() *story { return heldUntilOutage().kills(1000, 2000, 1, 2, 3) }
	granted := func(s *story, at int) *story { return s.holds(at, 2, "b", 12_000) }
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{story: "after its grace", s: granted(outage().asks(100, 2), 4010)},
		{story: "within its grace", wrong: 1, s: granted(outage().asks(100, 2), 3990)},
		{story: "a call that began in the outage", s: granted(outage().asks(1600, 2), 2010)},
		{story: "TryAcquire", s: granted(outage().tries(100, 2), 2010)},
		{story: "SkipHeld", s: granted(outage().asks(100, 2).skippingHeld(), 2010)},
		{story: "a minority was down", s: granted(heldUntilOutage().kills(1000, 2000, 1, 2).asks(100, 2), 2010)},
		{story: "an outage between two dials", s: granted(heldUntilOutage().kills(1000, 1100, 1, 2, 3).asks(100, 2), 2010)},
		{story: "an earlier release", s: granted(outage().asks(100, 2), 2010).with(withoutRules)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Graces(&test.s.inOrder().History).Count, "%v", test.s)
		})
	}
}

func TestAWaiterMayKeepItsKeysOnlyForItsGrace(t *testing.T) {
	outage := func() *story { return heldUntilOutage().kills(1000, 2000, 1, 2, 3) }
	minority := func() *story { return heldUntilOutage().kills(1000, 2000, 1, 2) }
	leftOver := func(s *story, until int) *story {
		return s.keeps(5, 5, 1, "a", 10_000).deletes(until, 5, "a", "a")
	}
	// In an attempt, client 2 sets its key on the first nodes at 2 s, and gets no lock.
	type attempt struct{ nodes, returned, deleted int }
	ending := func(s *story, a attempt) *story {
		for node := 1; node <= a.nodes; node++ {
			s.keeps(2010, node, 2, "b", 12_000).deletes(a.deleted, node, "b", "b")
		}
		return s.fails(a.returned, 2, history.IsHeld, 0).calm(15_000).with(func(h *history.Header) { h.Prompt = true })
	}
	inGrace := attempt{nodes: 3, returned: 3900, deleted: 3910}
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{story: "until it gives up", s: ending(outage().asks(100, 2), inGrace)},
		{story: "after it has given up", wrong: 3, s: ending(outage().asks(100, 2), attempt{nodes: 3, returned: 2500, deleted: 3910})},
		{story: "beyond its grace", wrong: 3, s: ending(outage().asks(100, 2), attempt{nodes: 3, returned: 7000, deleted: 7010})},
		{story: "without a quorum", wrong: 2, s: ending(outage().asks(100, 2), attempt{nodes: 2, returned: 3900, deleted: 3910})},
		{story: "TryAcquire", wrong: 3, s: ending(outage().tries(100, 2), inGrace)},
		{story: "SkipHeld", wrong: 3, s: ending(outage().asks(100, 2).skippingHeld(), inGrace)},
		{story: "a minority was down", wrong: 3, s: ending(minority().asks(100, 2), inGrace)},
		{story: "a minority was down, and the holder has a key", s: ending(leftOver(minority(), 3000).asks(100, 2), inGrace)},
		{story: "a minority was down, and that key is gone", wrong: 3, s: ending(leftOver(minority(), 1900).asks(100, 2), inGrace)},
		{story: "the holder has a key, and no node was down", wrong: 3, s: ending(leftOver(heldUntilOutage(), 3000).asks(100, 2), inGrace)},
		{story: "an earlier release", wrong: 3, s: ending(outage().asks(100, 2), inGrace).with(withoutRules)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Undone(&test.s.inOrder().History).Count, "%v", test.s)
		})
	}
}
