package retry

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/internal/waitlist"
	"github.com/quorumlock/redlock/node"
)

func poll(holder rune, position int) nodeset.Reply {
	return nodeset.Reply{Vote: node.VoteQueued, Found: found(token.Value(holder)), Position: position}
}

func TestTheWatchDetectsStuckAndBypassedQueues(t *testing.T) {
	for _, c := range []struct {
		name     string
		position int
		every    time.Duration
		holders  string
		want     string // one letter for each poll: normal, unchanged or bypassed
	}{
		{"checks of one holder back off", 1, time.Second, "AAAAAAAAA", "nununnnun"},
		{"a new holder restarts the checks", 1, ms, "AAABB", "nunnu"},
		{"changes for longer than two turns", 1, 200 * ms, "ABCDEFGHI", "nnnnnnnnb"},
		{"any number of changes in two turns", 1, 80 * ms, "ABCDEFGHIJKLMNO", "nnnnnnnnnnnnnnn"},
		{"a second change at the end of two turns", 1, 1200 * ms, "ABC", "nnn"},
		{"a second change after two turns", 1, 1200*ms + 1, "ABC", "nnb"},
		{"a single change", 1, time.Minute, "AAB", "nun"},
		{"only the first waiter can tell", 2, time.Second, "ABCDEFGHIJK", "nnnnnnnnnnn"},
	} {
		var w queueWatch
		route, got := waitlist.Route{Skip: 1}, ""
		w.join(0)
		for i, holder := range c.holders {
			switch {
			case w.observe(poll(holder, c.position), time.Duration(i)*c.every, &route):
				got += "b"
			case w.shouldCheck(true):
				got += "u"
			default:
				got += "n"
			}
		}
		assert.Equal(t, c.want, got, c.name)
		assert.Equal(t, 1+strings.Count(c.want, "b"), route.Skip, c.name)
	}
}

func TestWithoutLongPollsOnlyTheFirstWaiterChecksAfterEveryPoll(t *testing.T) {
	const unknown = 0
	for position, want := range map[int][]int{unknown: {2, 3, 4, 5, 6}, 1: {2, 3, 4, 5, 6}, 2: {2, 4}} {
		var w queueWatch
		var checked []int
		for polls := 1; polls <= 6; polls++ {
			if w.observe(poll('A', position), 0, &waitlist.Route{}); w.shouldCheck(false) {
				checked = append(checked, polls)
			}
		}
		assert.Equal(t, want, checked, "position %d", position)
	}
}

func TestTimeBeforeRejoiningDoesNotCount(t *testing.T) {
	var w queueWatch
	var route waitlist.Route
	w.observe(poll('A', 1), 0, &route)
	w.observe(poll('A', 1), time.Minute, &route)
	w.join(2 * time.Minute)
	assert.False(t, w.observe(poll('B', 1), 2*time.Minute, &route))
	assert.True(t, route.Doubted)
}

func TestTheFirstWaiterPollsEagerlyAfterAChange(t *testing.T) {
	var w queueWatch
	var route waitlist.Route
	assert.False(t, w.isEager(&route))
	assert.True(t, w.isEager(&waitlist.Route{Doubted: true}))
	for i, c := range []struct {
		holder   rune
		position int
		want     bool
	}{{'A', 2, false}, {'B', 1, true}, {'B', 1, false}, {'C', 1, true}} {
		w.observe(poll(c.holder, c.position), 0, &route)
		assert.Equal(t, c.want, w.isEager(&route), "poll %d", i)
	}
}
