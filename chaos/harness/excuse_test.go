package harness

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/cluster"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/explain"
)

// judgePause judges a run with the default TTL in which node 1 is paused from 1 s to 16 s. Client 1
// gets the lock before that. The events happen during the pause.
func judgePause(t *testing.T, requirement string, stall time.Duration, lockSpeed speed, events ...history.Event) *Result {
	t.Helper()
	pause := Fault{Name: "pause", At: time.Second, For: 15 * time.Second, Nodes: "1"}
	s, p, err := Resolve(Config{Scenario: Scenario{Nodes: 3, Require: requirement, Faults: []Fault{pause}}})
	require.NoError(t, err)
	rec := &recording{speed: lockSpeed, transcript: &explain.Transcript{}}
	rec.Header = history.Header{Nodes: 3, Quorum: 2, MaxTTL: s.TTL, Timeout: minStall, Noise: stall}
	rec.Events = []history.Event{
		{Kind: history.Begin, Client: 1, Call: 1},
		{Kind: history.Holds, Client: 1, Call: 1, Token: "a", Until: 2 * time.Second},
		{At: time.Second, Kind: history.Fault, Fault: "pause", Node: 1},
		{At: time.Second, Kind: history.Seen, Fault: "pause", Node: 1},
	}
	rec.Events = append(rec.Events, events...)
	rec.Events = append(rec.Events,
		history.Event{At: 16 * time.Second, Kind: history.Healed},
		history.Event{At: 17 * time.Second, Kind: history.Holds, Client: 2, Call: 2, Token: "b", Until: 18 * time.Second},
	)
	c := &Cluster{scenario: &s, setup: cluster.Setup{Plan: p}}
	r, _ := c.judge(rec, &Config{})
	return r
}

// A synctest bubble never stalls, so this test judges a written history.
func TestAStallOrASlowLockExcusesAFailureOfLiveness(t *testing.T) {
	for requirement, event := range map[string]history.Event{
		requireGrants: {At: 2 * time.Second, Kind: history.Begin, Client: 2, Call: 2},
		requireHolds:  {At: 2 * time.Second, Kind: history.Lost, Client: 1, Token: "a"},
	} {
		t.Run(requirement, func(t *testing.T) {
			r := judgePause(t, requirement, minStall-1, speed(300*time.Millisecond), event)
			assert.Equal(t, Fail, r.Verdict)
			failure := r.Checks[6].Detail

			r = judgePause(t, requirement, minStall, 0, event)
			assert.Equal(t, Inconclusive, r.Verdict)
			assert.Equal(t, "the machine stalled for 50 ms; "+failure, r.Reason)

			r = judgePause(t, requirement, 0, speed(time.Second), event)
			assert.Equal(t, Inconclusive, r.Verdict)
			assert.Equal(t, "acquiring and releasing the lock takes 1 s; "+failure+"; raise the TTL to 6s", r.Reason)
		})
	}
}

func TestAGrantAtTheEdgeOfAFaultDoesNotProveAvailability(t *testing.T) {
	const edge = 15900 * time.Millisecond
	r := judgePause(t, requireGrants, 0, 0,
		history.Event{At: 12 * time.Second, Kind: history.Begin, Client: 3, Call: 3},
		history.Event{At: edge, Kind: history.Holds, Client: 3, Call: 3, Token: "c", Until: edge + time.Second},
	)
	assert.Equal(t, check.Inconclusive, r.Checks[6].Status)
	assert.Contains(t, r.Checks[6].Detail, "there was no grant during the pause of node 1")
}
