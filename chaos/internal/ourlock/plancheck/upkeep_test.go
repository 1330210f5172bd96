package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestALockThatIsKeptAliveIsExtendedEveryThirdOfItsTTL(t *testing.T) {
	alive := func() *story.Story { return story.New().AsksFor(5, 1, 900).Holds(10, 1, "a", 890).Renews(10, 1, "a") }
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"released before", 0, alive().Releases(300, 1, "a")},
		{"extended", 0, alive().Extends(315, history.OK, 310).Releases(600, 1, "a")},
		{"extended late", 1, alive().Extends(425, history.OK, 420).Releases(600, 1, "a")},
		{"never extended", 1, alive().Loses(800, 1, "a")},
		{"not extended again", 1, alive().Extends(315, history.OK, 310).Releases(700, 1, "a")},
		{"not tried again after a failure", 1, alive().Extends(360, history.NoQuorum, 310).Loses(800, 1, "a")},
		{"tried again", 0, alive().Extends(360, history.NoQuorum, 310).Extends(500, history.NoQuorum, 450).Loses(800, 1, "a")},
		{"under way at the end", 0, alive().Releases(400, 1, "a").Extends(401, history.WasDone, 310)},
		{"under way at the end, with others that waited for it", 0, alive().Releases(400, 1, "a").Extends(401, history.WasDone, 399).Extends(402, history.WasDone, 310)},
		{"not kept alive", 0, story.New().AsksFor(0, 2, 900).Holds(10, 2, "a", 890).Loses(800, 2, "a")},
		{"its client was stopped", 0, alive().Fault(20, "pause-client", 0, 1).Loses(800, 1, "a")},
		{"possibly in flight at a crash", 0, alive().Releases(330, 1, "a").Crashes(430, 1)},
		{"not extended, long before a crash", 1, alive().Releases(330, 1, "a").Crashes(490, 1)},
		{"not extended, before a pause", 1, alive().Releases(330, 1, "a").Fault(430, "pause-client", 0, 1)},
		{"in real time", 0, alive().With(inRealTime).Loses(800, 1, "a")},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Upkeeps().Count, "%v", test.s)
		})
	}
}

func TestANodeThatLostTheKeyIsRepaired(t *testing.T) {
	// extended returns a history in which nodes 1 to n confirm an extension and node 5 lacks the
	// key.
	extended := func(n int) *story.Story {
		s := keptBy(4).Misses(203, 5, 1, "a")
		for node := 1; node <= n; node++ {
			s.Keeps(204, node, 1, "a", 1200)
		}
		return s
	}
	// lagging is like extended, but the extension reaches node 5 almost two timeouts late.
	lagging := func(n int) *story.Story {
		s := keptBy(4)
		for node := 1; node <= n; node++ {
			s.Keeps(204, node, 1, "a", 1200)
		}
		return s.Misses(290, 5, 1, "a")
	}
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"it is", 0, extended(4).Extends(206, history.OK, 200).Repairs(207, 5)},
		{"it is not", 1, extended(4).Extends(206, history.OK, 200)},
		{"much later", 1, extended(4).Extends(206, history.OK, 200).Repairs(330, 5)},
		{"the extension failed", 0, extended(2).Extends(206, history.NoQuorum, 200)},
		{"released meanwhile", 0, extended(4).Extends(206, history.OK, 200).Releases(207, 1, "a")},
		{"a fault", 0, extended(4).Extends(206, history.OK, 200).Fault(210, "kill", 5, 0)},
		{"before a quorum has agreed", 1, extended(2).Repairs(205, 5).Extends(206, history.NoQuorum, 200)},
		{"on a lagging node", 0, lagging(4).Repairs(390, 5)},
		{"on a lagging node, without a quorum", 1, lagging(2).Repairs(390, 5)},
		{"long after a lagging node's reply", 1, lagging(4).Repairs(450, 5)},
		{"another node is lagging", 1, lagging(3).Repairs(390, 4)},
		{"only an earlier extension had a quorum", 1, lagging(4).Misses(500, 5, 1, "a").Repairs(501, 5)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Heals().Count, "%v", test.s)
		})
	}
}

func TestANodeThatAnswersIsUsed(t *testing.T) {
	// granted returns a history in which client 1 repeatedly acquires the lock on nodes 1 to n.
	granted := func(n, times int, before func(*story.Story, int)) *story.Story {
		s := story.New().With(watched).With(options)
		for i := range times {
			at, token := 2000+100*i, string(rune('a'+i))
			before(s, at)
			s.Asks(at, 1)
			for node := 1; node <= n; node++ {
				s.Keeps(at+1, node, 1, token, at+1000)
			}
			s.Holds(at+2, 1, token, at+900).Releases(at+10, 1, token)
			for node := 1; node <= n; node++ {
				s.Deletes(at+11, node, token, token)
			}
		}
		return s
	}
	nothing := func(*story.Story, int) {}
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"all nodes", 0, granted(5, 4, nothing)},
		{"not the last", 1, granted(4, 4, nothing)},
		{"not the last, twice", 0, granted(4, 2, nothing)},
		{"another key is there", 0, granted(4, 4, func(s *story.Story, at int) { s.Keeps(at-5, 5, 2, "other", at+50) })},
		{"a fault just before", 0, granted(4, 4, func(s *story.Story, at int) { s.Fault(at-50, "kill", 5, 0).Heals(at-49, "kill", 5, 0) })},
		{"nodes were not watched", 0, granted(4, 4, nothing).With(func(h *history.Header) { h.Watched = false })},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Absences().Count, "%v", test.s)
		})
	}
}
