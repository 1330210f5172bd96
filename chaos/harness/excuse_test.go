package harness

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/explain"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// judgePause judges a run with the default TTL in which node 1 is paused from 1 s to 16 s. Client 1
// gets the lock before that. The events happen during the pause.
func judgePause(t *testing.T, requirement string, stall history.Span, lockSpeed speed, events ...history.Event) *Result {
	t.Helper()
	pause := Fault{Name: "pause", At: time.Second, For: 15 * time.Second, Nodes: "1"}
	s, p, err := Resolve(Config{Scenario: Scenario{Nodes: 3, Require: requirement, Faults: []Fault{pause}}})
	require.NoError(t, err)
	rec := &recording{speed: lockSpeed, stalls: []history.Span{stall}, transcript: &explain.Transcript{}}
	rec.Header = history.Header{Nodes: 3, Quorum: 2, MaxTTL: s.TTL, Timeout: minStall, Noise: stall.Length()}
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
	r, input := c.judge(rec, &Config{})
	r.Summary.Explanation = input.Explanation
	return r
}

// stallAt returns a stall of the machine.
func stallAt(start, length time.Duration) history.Span {
	return history.Span{From: start, To: start + length}
}

// A synctest bubble never stalls, so this test judges a written history.
func TestAStallOrASlowLockExcusesOnlyWhatItCanExplain(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		requirement string
		event       history.Event
		longStall   time.Duration // a correct lock has failed the check during such a stall
	}{
		{requirement: requireGrants, event: history.Event{At: 2 * time.Second, Kind: history.Begin, Client: 2, Call: 2}, longStall: 861 * ms},
		{requirement: requireHolds, event: history.Event{At: 2 * time.Second, Kind: history.Lost, Client: 1, Token: "a"}, longStall: 394 * ms},
	} {
		t.Run(test.requirement, func(t *testing.T) {
			r := judgePause(t, test.requirement, stallAt(1500*ms, 61*ms), speed(300*ms), test.event)
			assert.Equal(t, Fail, r.Verdict, "a short stall")
			failure := r.Checks[6].Detail

			r = judgePause(t, test.requirement, stallAt(16500*ms, test.longStall), 0, test.event)
			assert.Equal(t, Fail, r.Verdict, "a stall after the failure")
			explanation := r.Summary.Explanation.Text
			assert.Contains(t, explanation, "The machine stalled for up to "+humanize.Length(test.longStall))

			r = judgePause(t, test.requirement, stallAt(1500*ms, test.longStall), 0, test.event)
			assert.Equal(t, Inconclusive, r.Verdict)
			assert.Equal(t, "the machine stalled for "+humanize.Length(test.longStall)+"; "+failure, r.Reason)
			assert.Len(t, r.Checks, 7, "an excused failure names no rule")
			assert.Contains(t, r.Summary.Explanation.Text, explanation+" This does not count as a failure")

			r = judgePause(t, test.requirement, history.Span{}, speed(time.Second), test.event)
			assert.Equal(t, Inconclusive, r.Verdict)
			assert.Equal(t, "acquiring and releasing the lock takes 1 s; "+failure+"; raise the TTL to 6s", r.Reason)
		})
	}
}

func TestWhichStallsExplainAWait(t *testing.T) {
	const short, long = 25 * time.Millisecond, 899 * time.Millisecond
	wait := history.Span{From: 7 * time.Second, To: 37 * time.Second}
	missedDelete := explain.Blockage{MissedDelete: true, LeftAt: 9 * time.Second}
	neverDeletes := explain.Blockage{LeftAt: 2 * time.Second}
	for _, test := range []struct {
		name     string
		blockage explain.Blockage
		stall    history.Span
		want     time.Duration
	}{
		{name: "a short stall before a missed delete", blockage: missedDelete, stall: stallAt(8*time.Second, short), want: short},
		{name: "a long stall after a missed delete", blockage: missedDelete, stall: stallAt(10*time.Second, long)},
		{name: "a short stall of a lock that never deletes", blockage: neverDeletes, stall: stallAt(time.Second, short)},
		{name: "a long stall while that lock left its keys", blockage: neverDeletes, stall: stallAt(time.Second, long), want: long},
		{name: "a long stall after that lock left its keys", blockage: neverDeletes, stall: stallAt(3*time.Second, long)},
		{name: "a short stall without leftover keys", stall: stallAt(8*time.Second, short)},
		{name: "a long stall that is short compared with the TTL", stall: stallAt(8*time.Second, long), want: long},
	} {
		c := &checker{scenario: &Scenario{TTL: 8 * time.Second, Recovery: 22 * time.Second}, stalls: []history.Span{test.stall}}
		assert.Equal(t, test.want, c.stallBehindWait(wait, test.blockage), test.name)
	}
}

func TestAGrantAtTheEdgeOfAFaultDoesNotProveAvailability(t *testing.T) {
	const edge = 15900 * time.Millisecond
	r := judgePause(t, requireGrants, history.Span{}, 0,
		history.Event{At: 12 * time.Second, Kind: history.Begin, Client: 3, Call: 3},
		history.Event{At: edge, Kind: history.Holds, Client: 3, Call: 3, Token: "c", Until: edge + time.Second},
	)
	assert.Equal(t, check.Inconclusive, r.Checks[6].Status)
	assert.Contains(t, r.Checks[6].Detail, "there was no grant during the pause of node 1")
}
