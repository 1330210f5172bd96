package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// down returns a history in which the given number of nodes are down, starting with node 1.
func down(nodes int) *story.Story {
	s := story.New().With(options)
	for node := 1; node <= nodes; node++ {
		s.Fault(1, "kill", node, 0)
	}
	return s
}

func TestNoQuorumIsWrongWhileAQuorumIsHealthy(t *testing.T) {
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"free", 1, story.New().With(options).Tries(0, 1).Fails(5, 1, history.NoQuorum, 0)},
		{"held", 1, keptBy(5).Tries(20, 2).Fails(25, 2, history.NoQuorum, 0)},
		{"held, which it says", 0, keptBy(5).Tries(20, 2).Fails(25, 2, history.IsHeld, 1)},
		{"an extension", 1, keptBy(5).Extends(25, history.NoQuorum, 20)},
		{"a release", 1, keptBy(5).Releases(20, 1, "a").Released(25, history.NoQuorum, 20)},
		{"a slow network", 0, story.New().Tries(0, 1).Fails(5, 1, history.NoQuorum, 0)},
		{"a busy machine", 0, story.New().With(options).With(inRealTime).Tries(0, 1).Fails(5, 1, history.NoQuorum, 0)},
		{"a minority is down", 1, down(2).Tries(2, 1).Fails(5, 1, history.NoQuorum, 0)},
		{"a majority is down", 0, down(3).Tries(2, 1).Fails(5, 1, history.NoQuorum, 0)},
		{"a majority cannot be reached by another", 1, down(2).Fault(1, "partition", 3, 2).Tries(2, 1).Fails(5, 1, history.NoQuorum, 0)},
		{"a majority cannot be reached by the client", 0, down(2).Fault(1, "partition", 3, 1).Tries(2, 1).Fails(5, 1, history.NoQuorum, 0)},
		{"one was down just before", 0, down(3).Heals(100, "kill", 1, 0).Tries(150, 1).Fails(155, 1, history.NoQuorum, 0)},
		{"one was down long before", 1, down(3).Heals(100, "kill", 1, 0).Tries(250, 1).Fails(255, 1, history.NoQuorum, 0)},
		{"a holder may be on the failed nodes", 0, down(2).Tries(150, 1).Fails(155, 1, history.NoQuorum, 2)},
		{"a holder is unconfirmed although no node failed", 1, down(0).Tries(150, 1).Fails(155, 1, history.NoQuorum, 2)},
		{"an extension by nodes that have the key", 1, keptBy(3).Fault(11, "kill", 4, 0).Extends(25, history.NoQuorum, 20)},
		{"an extension by fewer", 0, keptBy(3).Fault(11, "kill", 1, 0).Extends(25, history.NoQuorum, 20)},
		{"a release by nodes that have the key or never had it", 1, keptBy(3).Fault(11, "kill", 1, 0).Fault(11, "kill", 2, 0).
			Releases(20, 1, "a").Deletes(22, 3, "a", "a").Released(25, history.NoQuorum, 20)},
		{"a release where the key may still be on its way", 0, keptBy(4).Fault(2, "pause", 5, 0).Heals(8, "pause", 5, 0).
			Fault(300, "kill", 1, 0).Fault(300, "kill", 2, 0).Releases(320, 1, "a").Released(325, history.NoQuorum, 320)},
		{"the client was stopped", 0, story.New().With(options).Fault(1, "pause-client", 0, 1).Tries(2, 1).Fails(5, 1, history.NoQuorum, 0)},
		{"another was", 1, story.New().With(options).Fault(1, "pause-client", 0, 2).Tries(2, 1).Fails(5, 1, history.NoQuorum, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Outages().Count, "%v", test.s)
		})
	}
}

// attemptOn returns a history in which nodes 1 to 3 set the key for client 1's attempt, whose TTL
// is 1000 ms.
func attemptOn(header func(*history.Header)) *story.Story {
	s := story.New().With(watched).With(options).With(header).Tries(0, 1)
	for node := 1; node <= 3; node++ {
		s.Keeps(5, node, 1, "a", 1005)
	}
	return s
}

func TestAnAttemptDependsOnItsOwnVotersOnlyIfItIsDelayedOrLate(t *testing.T) {
	guarded := func(h *history.Header) { h.LossWindow = ms(1000) }
	patient := func(h *history.Header) { h.Timeout, h.Clean = ms(500), ms(1500) }
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"a voter is cut off during a delay", 0, attemptOn(guarded).Fault(100, "partition", 3, 0).
			ExtendedOn(1, 2).Fails(200, 1, history.NoQuorum, 0)},
		{"another node is cut off during a delay", 1, attemptOn(guarded).Fault(100, "partition", 4, 0).
			ExtendedOn(1, 2, 3).Fails(200, 1, history.NoQuorum, 0)},
		{"a voter is cut off without a delay", 1, attemptOn(guarded).Fault(6, "partition", 3, 0).Fails(55, 1, history.NoQuorum, 0)},
		{"a voter is cut off without the loss guard", 1, attemptOn(options).Fault(100, "partition", 3, 0).
			ExtendedOn(1, 2).Fails(200, 1, history.NoQuorum, 0)},
		{"a later attempt fails", 1, attemptOn(guarded).Fault(100, "partition", 3, 0).
			ExtendedOn(1, 2).Keeps(210, 4, 1, "b", 1210).Fails(260, 1, history.NoQuorum, 0)},
		{"the delay ended long before", 1, attemptOn(guarded).Fault(100, "partition", 3, 0).
			ExtendedOn(1, 2).Fails(400, 1, history.NoQuorum, 0)},

		{"a slow voter uses up the validity", 0, attemptOn(patient).Fault(5, "slow", 3, 0).Fails(900, 1, history.NoQuorum, 0)},
		{"a slow voter leaves validity", 1, attemptOn(patient).Fault(5, "slow", 3, 0).Fails(500, 1, history.NoQuorum, 0)},
		{"the slow node is no voter", 1, attemptOn(patient).Fault(5, "slow", 4, 0).Fails(900, 1, history.NoQuorum, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Outages().Count, "%v", test.s)
		})
	}
}

func TestARepeatedReleaseMayFailOnlyIfSETsAreUnanswered(t *testing.T) {
	// repeated adds a first release that fails because of the network, and a second release after
	// the keys are gone, with all nodes healthy.
	repeated := func(s *story.Story) *story.Story {
		for node := 1; node <= 5; node++ {
			s.Fault(200, "drop-reply", node, 0).Deletes(305, node, "a", "a").Heals(400, "drop-reply", node, 0)
		}
		return s.Releases(300, 1, "a").Released(350, history.NoQuorum, 300).Released(605, history.NoQuorum, 600).InOrder()
	}
	missedTheSET := func(s *story.Story, nodes ...int) *story.Story {
		for _, node := range nodes {
			s.Fault(0, "partition", node, 0).Heals(100, "partition", node, 0)
		}
		return s
	}
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"every node has answered", 1, repeated(keptBy(5))},
		{"a quorum has answered", 1, repeated(missedTheSET(keptBy(3), 4, 5))},
		{"a repair may be unanswered too", 0, repeated(missedTheSET(keptBy(3), 4, 5).Keeps(150, 3, 1, "a", 150))},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Outages().Count, "%v", test.s)
		})
	}
}

func TestANodeWithAnUnansweredSETConfirmsAReleaseOnlyIfTheDeleteFindsTheKey(t *testing.T) {
	for _, test := range []struct {
		name    string
		expiry  int // of the key on node 5; the release lasts from 320 to 370 ms
		deleted bool
		wrong   int
	}{
		{name: "the key expires before the delete arrives", expiry: 330, wrong: 0},
		{name: "the delete arrives first", expiry: 330, deleted: true, wrong: 1},
		{name: "the key outlasts the call", expiry: 1000, wrong: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := keptBy(4).Fault(2, "pause", 5, 0).Heals(100, "pause", 5, 0).Keeps(100, 5, 1, "a", test.expiry)
			s.Fault(300, "kill", 1, 0).Fault(300, "kill", 2, 0).Releases(320, 1, "a")
			if test.deleted {
				s.Deletes(325, 5, "a", "a")
			}
			s.Released(370, history.NoQuorum, 320).InOrder()

			require.Equal(t, test.wrong, plancheck.NewChecker(&s.History).Outages().Count, "%v", s)
		})
	}
}
