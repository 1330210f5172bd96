package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
)

// options sets the clients' ConnectTimeout and RetryMax, and marks the network as fast and
// reliable.
func options(h *history.Header) {
	h.Quick, h.Reliable, h.Connect, h.RetryMax = true, true, ms(5000), ms(500)
}

// keptBy returns a history in which client 1 holds the lock with token "a", and nodes 1 to n keep
// its key until 1000 ms.
func keptBy(n int) *story {
	s := newStory().with(watched).with(options).asks(0, 1)
	for node := 1; node <= n; node++ {
		s.keeps(5, node, 1, "a", 1000)
	}
	return s.holds(10, 1, "a", 990)
}

func TestAReleaseMayNotHideALoss(t *testing.T) {
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{"in time", 0, keptBy(5).releases(100, 1, "a").released(105, history.OK, 100)},
		{"after the loss, before the end", 0, keptBy(5).loses(900, 1, "a").released(985, history.OK, 980)},
		{"after the end", 1, keptBy(5).loses(900, 1, "a").released(1001, history.OK, 995)},
		{"after the end, but tried before", 0, keptBy(5).releases(900, 1, "a").released(950, history.NoQuorum, 900).released(1001, history.OK, 995)},
		{"after the end, which it says", 0, keptBy(5).loses(900, 1, "a").released(1001, history.IsLost, 995)},
		{"a quorum had it", 0, keptBy(3).releases(100, 1, "a").released(105, history.OK, 100)},
		{"fewer had it", 1, keptBy(2).releases(100, 1, "a").released(105, history.OK, 100)},
		{"fewer had it, which it says", 0, keptBy(2).releases(100, 1, "a").released(105, history.IsLost, 100)},
		{"fewer had it, but another may have, for all that it knows", 0, keptBy(2).
			fault(20, "partition", 5, 1).releases(100, 1, "a").released(105, history.OK, 100)},
		{"a node had lost it before", 1, keptBy(3).deletes(50, 2, "a", "a").releases(100, 1, "a").released(105, history.OK, 100)},
		{"nodes lose it because of the release", 0, keptBy(3).releases(100, 1, "a").deletes(102, 1, "a", "a").deletes(102, 2, "a", "a").
			released(105, history.OK, 100)},
		{"nodes were not watched", 0, keptBy(2).with(func(h *history.Header) { h.Watched = false }).
			releases(100, 1, "a").released(105, history.OK, 100)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Lies(&test.s.History).Count, "%v", test.s)
		})
	}
}

func TestAReleaseInTimeIsNoLoss(t *testing.T) {
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{"held", 1, keptBy(5).releases(100, 1, "a").released(105, history.IsLost, 100)},
		{"held by a quorum", 1, keptBy(3).releases(100, 1, "a").released(105, history.IsLost, 100)},
		{"within StopMargin", 1, keptBy(5).loses(900, 1, "a").released(985, history.IsLost, 980)},
		{"after the end", 0, keptBy(5).loses(900, 1, "a").released(995, history.IsLost, 991)},
		{"a node had lost it", 0, keptBy(3).deletes(50, 2, "a", "a").releases(100, 1, "a").released(105, history.IsLost, 100)},
		{"a node had lost it for a while", 0, keptBy(3).deletes(50, 2, "a", "a").keeps(60, 2, 1, "a", 1000).
			releases(100, 1, "a").released(105, history.IsLost, 100)},
		{"a node lost it before the release was there", 0, keptBy(3).releases(100, 1, "a").keeps(101, 2, 1, "a", 101).
			deletes(102, 1, "a", "a").deletes(102, 3, "a", "a").released(105, history.IsLost, 100)},
		{"a second release", 1, keptBy(5).releases(900, 1, "a").deletes(901, 1, "a", "a").deletes(901, 2, "a", "a").deletes(901, 3, "a", "a").
			released(905, history.OK, 900).released(911, history.IsLost, 906)},
		{"the client's clock was set", 0, keptBy(5).stepsClock(50, 1).releases(100, 1, "a").released(105, history.IsLost, 100)},
		{"in real time", 0, keptBy(5).with(inRealTime).releases(100, 1, "a").released(105, history.IsLost, 100)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.FalseLosses(&test.s.History).Count, "%v", test.s)
		})
	}
}

// down returns a history in which the given number of nodes are down, starting with node 1.
func down(nodes int) *story {
	s := newStory().with(options)
	for node := 1; node <= nodes; node++ {
		s.fault(1, "kill", node, 0)
	}
	return s
}

func TestNoQuorumIsWrongWhileAQuorumIsHealthy(t *testing.T) {
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{"free", 1, newStory().with(options).tries(0, 1).fails(5, 1, history.NoQuorum, 0)},
		{"held", 1, keptBy(5).tries(20, 2).fails(25, 2, history.NoQuorum, 0)},
		{"held, which it says", 0, keptBy(5).tries(20, 2).fails(25, 2, history.IsHeld, 1)},
		{"an extension", 1, keptBy(5).extends(25, history.NoQuorum, 20)},
		{"a release", 1, keptBy(5).releases(20, 1, "a").released(25, history.NoQuorum, 20)},
		{"a slow network", 0, newStory().tries(0, 1).fails(5, 1, history.NoQuorum, 0)},
		{"a busy machine", 0, newStory().with(options).with(inRealTime).tries(0, 1).fails(5, 1, history.NoQuorum, 0)},
		{"a minority is down", 1, down(2).tries(2, 1).fails(5, 1, history.NoQuorum, 0)},
		{"a majority is down", 0, down(3).tries(2, 1).fails(5, 1, history.NoQuorum, 0)},
		{"a majority cannot be reached by another", 1, down(2).fault(1, "partition", 3, 2).tries(2, 1).fails(5, 1, history.NoQuorum, 0)},
		{"a majority cannot be reached by the client", 0, down(2).fault(1, "partition", 3, 1).tries(2, 1).fails(5, 1, history.NoQuorum, 0)},
		{"one was down just before", 0, down(3).heals(100, "kill", 1, 0).tries(150, 1).fails(155, 1, history.NoQuorum, 0)},
		{"one was down long before", 1, down(3).heals(100, "kill", 1, 0).tries(250, 1).fails(255, 1, history.NoQuorum, 0)},
		{"a holder may be on the failed nodes", 0, down(2).tries(150, 1).fails(155, 1, history.NoQuorum, 2)},
		{"a holder is unconfirmed although no node failed", 1, down(0).tries(150, 1).fails(155, 1, history.NoQuorum, 2)},
		{"an extension by nodes that have the key", 1, keptBy(3).fault(11, "kill", 4, 0).extends(25, history.NoQuorum, 20)},
		{"an extension by fewer", 0, keptBy(3).fault(11, "kill", 1, 0).extends(25, history.NoQuorum, 20)},
		{"a release by nodes that have the key or never had it", 1, keptBy(3).fault(11, "kill", 1, 0).fault(11, "kill", 2, 0).
			releases(20, 1, "a").deletes(22, 3, "a", "a").released(25, history.NoQuorum, 20)},
		{"a release where the key may still be on its way", 0, keptBy(4).fault(2, "pause", 5, 0).heals(8, "pause", 5, 0).
			fault(300, "kill", 1, 0).fault(300, "kill", 2, 0).releases(320, 1, "a").released(325, history.NoQuorum, 320)},
		{"the client was stopped", 0, newStory().with(options).fault(1, "pause-client", 0, 1).tries(2, 1).fails(5, 1, history.NoQuorum, 0)},
		{"another was", 1, newStory().with(options).fault(1, "pause-client", 0, 2).tries(2, 1).fails(5, 1, history.NoQuorum, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Outages(&test.s.History).Count, "%v", test.s)
		})
	}
}
