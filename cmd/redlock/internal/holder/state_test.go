package holder

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

func TestStates(t *testing.T) {
	on := func(nodes int, h redlock.Holding) redlock.Holding {
		h.Nodes = make([]string, nodes)
		if h.Left == 0 {
			h.Left = time.Second
		}
		return h
	}
	ours := func(digit, owner string) redlock.Holding {
		token := strings.Repeat(digit, tokenLength)
		return redlock.Holding{Token: token, Owner: owner, Value: token + "/" + owner}
	}
	a := ours("a", "server-1")
	marker, endless := a, a
	marker.Finished = true
	endless.Left = -1
	for _, c := range []struct {
		want     state
		silent   int
		holdings []redlock.Holding
	}{
		{free, 0, nil},
		{free, 2, nil},
		{held, 0, []redlock.Holding{on(3, a)}},
		{held, 2, []redlock.Holding{on(3, a)}},
		{maybe, 2, []redlock.Holding{on(1, a)}},
		{leftover, 1, []redlock.Holding{on(1, a)}},
		{split, 0, []redlock.Holding{on(2, a), on(2, ours("b", "server-2"))}},
		{done, 0, []redlock.Holding{on(3, marker)}},
		{leftover, 0, []redlock.Holding{on(1, marker)}},
		{done, 0, []redlock.Holding{on(1, ours("a", "done server-1"))}},
		{foreign, 0, []redlock.Holding{on(5, redlock.Holding{Value: "x"})}},
		{foreign, 0, []redlock.Holding{on(5, redlock.Holding{Value: "x", Left: -1})}},
		{foreign, 0, []redlock.Holding{on(5, ours("a", strings.Repeat("x", maxValue)))}},
		{stuck, 0, []redlock.Holding{on(5, endless)}},
	} {
		r := &redlock.LookResult{Need: 3, Holdings: c.holdings, Nodes: make([]redlock.NodeResult, 5)}
		for i := range r.Nodes {
			if r.Nodes[i].Vote = node.VoteAbsent; i < c.silent {
				r.Nodes[i].Vote = node.VoteUnknown
			}
		}
		assert.Equal(t, c.want, stateOf(r), "%+v", c)
	}
}

func TestWhenALockIsFree(t *testing.T) {
	now := time.Date(2026, 6, 30, 23, 0, 0, 0, time.UTC)
	for ms, want := range map[int64]string{
		18640:       "18.6s (23:00:18)",
		7200000:     "2h0m0s (2026-07-01 01:00:00)",
		8639995000:  "99d23h (2026-10-08 22:59:55)",
		31536000000: "365d0h (2027-06-30 23:00:00)",
	} {
		assert.Equal(t, want, (&lock{State: held, FreeInMS: &ms}).free(now))
	}
	assert.Equal(t, "never: it has no expiry", (&lock{State: stuck}).free(now))
	assert.Equal(t, "-", (&lock{State: free}).free(now))
}

func TestALockThatCouldNotBeReadHasNoNodeCount(t *testing.T) {
	assert.Equal(t, "-", newLock("settle", nil, redlock.ErrNoQuorum).copies())
	assert.Equal(t, "0/3", newLock("settle", &redlock.LookResult{Need: 2, Nodes: make([]redlock.NodeResult, 3)}, nil).copies())
}
