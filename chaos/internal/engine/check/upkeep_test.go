package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

func TestALockThatIsKeptAliveIsExtendedEveryThirdOfItsTTL(t *testing.T) {
	alive := func() *story { return newStory().asksFor(5, 1, 900).holds(10, 1, "a", 890).renews(10, 1, "a") }
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{"released before", 0, alive().releases(300, 1, "a")},
		{"extended", 0, alive().extends(315, history.OK, 310).releases(600, 1, "a")},
		{"extended late", 1, alive().extends(425, history.OK, 420).releases(600, 1, "a")},
		{"never extended", 1, alive().loses(800, 1, "a")},
		{"not extended again", 1, alive().extends(315, history.OK, 310).releases(700, 1, "a")},
		{"not tried again after a failure", 1, alive().extends(360, history.NoQuorum, 310).loses(800, 1, "a")},
		{"tried again", 0, alive().extends(360, history.NoQuorum, 310).extends(500, history.NoQuorum, 450).loses(800, 1, "a")},
		{"under way at the end", 0, alive().releases(400, 1, "a").extends(401, history.WasDone, 310)},
		{"under way at the end, with others that waited for it", 0, alive().releases(400, 1, "a").extends(401, history.WasDone, 399).extends(402, history.WasDone, 310)},
		{"not kept alive", 0, newStory().asksFor(0, 2, 900).holds(10, 2, "a", 890).loses(800, 2, "a")},
		{"its client was stopped", 0, alive().fault(20, "pause-client", 0, 1).loses(800, 1, "a")},
		{"possibly in flight at a crash", 0, alive().releases(330, 1, "a").crashes(430, 1)},
		{"not extended, long before a crash", 1, alive().releases(330, 1, "a").crashes(490, 1)},
		{"not extended, before a pause", 1, alive().releases(330, 1, "a").fault(430, "pause-client", 0, 1)},
		{"in real time", 0, alive().with(inRealTime).loses(800, 1, "a")},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Upkeeps(&test.s.History).Count, "%v", test.s)
		})
	}
}

func TestANodeThatLostTheKeyIsRepaired(t *testing.T) {
	// extended returns a history in which nodes 1 to n confirm an extension and node 5 lacks the
	// key.
	extended := func(n int) *story {
		s := keptBy(4).misses(203, 5, 1, "a")
		for node := 1; node <= n; node++ {
			s.keeps(204, node, 1, "a", 1200)
		}
		return s
	}
	// lagging is like extended, but the extension reaches node 5 almost two timeouts late.
	lagging := func(n int) *story {
		s := keptBy(4)
		for node := 1; node <= n; node++ {
			s.keeps(204, node, 1, "a", 1200)
		}
		return s.misses(290, 5, 1, "a")
	}
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{"it is", 0, extended(4).extends(206, history.OK, 200).repairs(207, 5)},
		{"it is not", 1, extended(4).extends(206, history.OK, 200)},
		{"much later", 1, extended(4).extends(206, history.OK, 200).repairs(330, 5)},
		{"the extension failed", 0, extended(2).extends(206, history.NoQuorum, 200)},
		{"released meanwhile", 0, extended(4).extends(206, history.OK, 200).releases(207, 1, "a")},
		{"a fault", 0, extended(4).extends(206, history.OK, 200).fault(210, "kill", 5, 0)},
		{"before a quorum has agreed", 1, extended(2).repairs(205, 5).extends(206, history.NoQuorum, 200)},
		{"on a lagging node", 0, lagging(4).repairs(390, 5)},
		{"on a lagging node, without a quorum", 1, lagging(2).repairs(390, 5)},
		{"long after a lagging node's reply", 1, lagging(4).repairs(450, 5)},
		{"another node is lagging", 1, lagging(3).repairs(390, 4)},
		{"only an earlier extension had a quorum", 1, lagging(4).misses(500, 5, 1, "a").repairs(501, 5)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Heals(&test.s.History).Count, "%v", test.s)
		})
	}
}

func TestANodeThatAnswersIsUsed(t *testing.T) {
	// granted returns a history in which client 1 repeatedly acquires the lock on nodes 1 to n.
	granted := func(n, times int, before func(*story, int)) *story {
		s := newStory().with(watched).with(options)
		for i := range times {
			at, token := 2000+100*i, string(rune('a'+i))
			before(s, at)
			s.asks(at, 1)
			for node := 1; node <= n; node++ {
				s.keeps(at+1, node, 1, token, at+1000)
			}
			s.holds(at+2, 1, token, at+900).releases(at+10, 1, token)
			for node := 1; node <= n; node++ {
				s.deletes(at+11, node, token, token)
			}
		}
		return s
	}
	nothing := func(*story, int) {}
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{"all nodes", 0, granted(5, 4, nothing)},
		{"not the last", 1, granted(4, 4, nothing)},
		{"not the last, twice", 0, granted(4, 2, nothing)},
		{"another key is there", 0, granted(4, 4, func(s *story, at int) { s.keeps(at-5, 5, 2, "other", at+50) })},
		{"a fault just before", 0, granted(4, 4, func(s *story, at int) { s.fault(at-50, "kill", 5, 0).heals(at-49, "kill", 5, 0) })},
		{"nodes were not watched", 0, granted(4, 4, nothing).with(func(h *history.Header) { h.Watched = false })},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Absences(&test.s.History).Count, "%v", test.s)
		})
	}
}
