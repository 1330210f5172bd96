package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// options sets the clients' ConnectTimeout and RetryMax, and marks the network as fast and
// reliable.
func options(h *history.Header) {
	h.Quick, h.Reliable, h.Connect, h.RetryMax = true, true, ms(5000), ms(500)
}

// keptBy returns a history in which client 1 holds the lock with token "a", and nodes 1 to n keep
// its key until 1000 ms.
func keptBy(n int) *story.Story {
	s := story.New().With(watched).With(options).Asks(0, 1)
	for node := 1; node <= n; node++ {
		s.Keeps(5, node, 1, "a", 1000)
	}
	return s.Holds(10, 1, "a", 990)
}

func TestAReleaseMayNotHideALoss(t *testing.T) {
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"in time", 0, keptBy(5).Releases(100, 1, "a").Released(105, history.OK, 100)},
		{"after the loss, before the end", 0, keptBy(5).Loses(900, 1, "a").Released(985, history.OK, 980)},
		{"after the end", 1, keptBy(5).Loses(900, 1, "a").Released(1001, history.OK, 995)},
		{"after the end, but tried before", 0, keptBy(5).Releases(900, 1, "a").Released(950, history.NoQuorum, 900).Released(1001, history.OK, 995)},
		{"after the end, which it says", 0, keptBy(5).Loses(900, 1, "a").Released(1001, history.IsLost, 995)},
		{"a quorum had it", 0, keptBy(3).Releases(100, 1, "a").Released(105, history.OK, 100)},
		{"fewer had it", 1, keptBy(2).Releases(100, 1, "a").Released(105, history.OK, 100)},
		{"fewer had it, which it says", 0, keptBy(2).Releases(100, 1, "a").Released(105, history.IsLost, 100)},
		{"fewer had it, but another may have, for all that it knows", 0, keptBy(2).
			Fault(20, "partition", 5, 1).Releases(100, 1, "a").Released(105, history.OK, 100)},
		{"a node had lost it before", 1, keptBy(3).Deletes(50, 2, "a", "a").Releases(100, 1, "a").Released(105, history.OK, 100)},
		{"nodes lose it because of the release", 0, keptBy(3).Releases(100, 1, "a").Deletes(102, 1, "a", "a").Deletes(102, 2, "a", "a").
			Released(105, history.OK, 100)},
		{"nodes were not watched", 0, keptBy(2).With(func(h *history.Header) { h.Watched = false }).
			Releases(100, 1, "a").Released(105, history.OK, 100)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).FalseResults().Count, "%v", test.s)
		})
	}
}

func TestAReleaseInTimeIsNoLoss(t *testing.T) {
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"held", 1, keptBy(5).Releases(100, 1, "a").Released(105, history.IsLost, 100)},
		{"held by a quorum", 1, keptBy(3).Releases(100, 1, "a").Released(105, history.IsLost, 100)},
		{"within StopMargin", 1, keptBy(5).Loses(900, 1, "a").Released(985, history.IsLost, 980)},
		{"after the end", 0, keptBy(5).Loses(900, 1, "a").Released(995, history.IsLost, 991)},
		{"a node had lost it", 0, keptBy(3).Deletes(50, 2, "a", "a").Releases(100, 1, "a").Released(105, history.IsLost, 100)},
		{"a node had lost it for a while", 0, keptBy(3).Deletes(50, 2, "a", "a").Keeps(60, 2, 1, "a", 1000).
			Releases(100, 1, "a").Released(105, history.IsLost, 100)},
		{"a node lost it before the release was there", 0, keptBy(3).Releases(100, 1, "a").Keeps(101, 2, 1, "a", 101).
			Deletes(102, 1, "a", "a").Deletes(102, 3, "a", "a").Released(105, history.IsLost, 100)},
		{"a second release", 1, keptBy(5).Releases(900, 1, "a").Deletes(901, 1, "a", "a").Deletes(901, 2, "a", "a").Deletes(901, 3, "a", "a").
			Released(905, history.OK, 900).Released(911, history.IsLost, 906)},
		{"the client's clock was set", 0, keptBy(5).StepsClock(50, 1).Releases(100, 1, "a").Released(105, history.IsLost, 100)},
		{"in real time", 0, keptBy(5).With(inRealTime).Releases(100, 1, "a").Released(105, history.IsLost, 100)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).FalseLosses().Count, "%v", test.s)
		})
	}
}
