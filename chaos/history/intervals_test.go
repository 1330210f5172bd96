package history_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
)

// intervals returns the intervals of a simulated three-node run with the given events.
func intervals(events ...history.Event) *history.Intervals {
	h := &history.History{Header: history.Header{Exact: true, Nodes: 3, Clients: 3}, Events: events}
	return h.Intervals()
}

func span(from, to time.Duration) history.Span { return history.Span{From: from, To: to} }

func TestAHoldIntervalEndsAtTheFirstReleaseLossCrashOrExpiry(t *testing.T) {
	const end = 100
	for _, test := range []struct {
		what  string
		then  []history.Event
		to    time.Duration
		ended history.Kind
	}{
		{"nothing happens", nil, end, ""},
		{"a release", []history.Event{{At: 40, Kind: history.Release}, {At: 50, Kind: history.Lost}}, 40, history.Release},
		{"a loss", []history.Event{{At: 40, Kind: history.Lost}}, 40, history.Lost},
		{"a crash", []history.Event{{At: 40, Kind: history.Crash}}, 40, history.Crash},
		{"a release after the end", []history.Event{{At: 140, Kind: history.Release}}, end, ""},
		{"an extension", []history.Event{{At: 40, Kind: history.Holds, Until: 200}}, 200, ""},
		{"a clock that moves the end back", []history.Event{{At: 40, Kind: history.Holds, Until: 60}}, 60, ""},
	} {
		events := []history.Event{
			{At: 5, Kind: history.Begin, Call: 1, Client: 1, Name: "job", TTL: 90},
			{At: 10, Kind: history.Holds, Call: 1, Client: 1, Name: "job", Token: "a", Until: end},
		}
		for _, e := range test.then {
			e.Client, e.Name, e.Token = 1, "job", "a"
			events = append(events, e)
		}
		v := intervals(events...)
		require.Len(t, v.HoldIntervals, 1, test.what)
		b := v.HoldIntervals[0]
		require.Equal(t, span(10, test.to), b.Span, test.what)
		require.Equal(t, test.ended, b.Ended, test.what)
		require.True(t, b.Grant)
		require.Equal(t, []time.Duration{5, 90}, []time.Duration{b.Asked, b.TTL})
		require.Equal(t, history.Granted, v.Calls[0].Outcome)
		require.Empty(t, v.Revivals)
	}
}

func TestATokenThatIsHeldAgainIsARevival(t *testing.T) {
	v := intervals(
		history.Event{At: 10, Kind: history.Holds, Client: 1, Name: "job", Token: "a", Until: 100},
		history.Event{At: 20, Kind: history.Release, Client: 1, Name: "job", Token: "a"},
		history.Event{At: 30, Kind: history.Holds, Client: 1, Name: "job", Token: "a", Until: 100},
	)
	require.Len(t, v.HoldIntervals, 2)
	require.False(t, v.HoldIntervals[1].Grant)
	require.Len(t, v.Revivals, 1)
	require.Equal(t, span(20, 30), v.Revivals[0].Span)
}

func TestACallEndsWithItsResultACrashOrTheEndOfTheHistory(t *testing.T) {
	v := intervals(
		history.Event{At: 1, Kind: history.Begin, Call: 1, Client: 1, Name: "job"},
		history.Event{At: 2, Kind: history.Begin, Call: 2, Client: 2, Name: "job"},
		history.Event{At: 3, Kind: history.Failed, Call: 1, Client: 1, Name: "job", Class: history.IsHeld, Holder: "client-3"},
		history.Event{At: 4, Kind: history.Crash, Client: 2},
		history.Event{At: 5, Kind: history.Begin, Call: 3, Client: 2, Name: "job"},
		history.Event{At: 9, Kind: history.End},
	)
	var outcomes []history.Outcome
	var spans []history.Span
	for _, c := range v.Calls {
		outcomes, spans = append(outcomes, c.Outcome), append(spans, c.Span)
	}
	require.Equal(t, []history.Outcome{history.Refused, history.Crashed, history.Pending}, outcomes)
	require.Equal(t, []history.Span{span(1, 3), span(2, 4), span(5, 9)}, spans)
	require.Equal(t, 1, v.Calls[2].Incarnation)
}

func TestAFaultEndsWhenItIsHealed(t *testing.T) {
	v := intervals(
		history.Event{At: 1, Kind: history.Fault, Fault: "partition", Node: 1, Client: 2},
		history.Event{At: 2, Kind: history.Fault, Fault: "kill", Node: 2},
		history.Event{At: 3, Kind: history.Seen, Fault: "partition", Node: 1, Text: "a message was lost"}, // Seen names the node but not the client
		history.Event{At: 4, Kind: history.Heal, Fault: "kill", Node: 2},
		history.Event{At: 5, Kind: history.Healed},
		history.Event{At: 9, Kind: history.End},
	)
	require.Equal(t, []history.Episode{
		{Span: span(1, 5), Fault: "partition", Node: 1, Client: 2, Seen: true, Looks: []string{"a message was lost"}},
		{Span: span(2, 4), Fault: "kill", Node: 2},
	}, v.Faults)
	require.Equal(t, time.Duration(5), v.LastFault())
}

func TestAKeyLastsUntilItIsDeletedReplacedOrExpired(t *testing.T) {
	v := intervals(
		history.Event{At: 1, Kind: history.Kept, Node: 1, Name: "job", Token: "a", Client: 1, Until: 50},
		history.Event{At: 1, Kind: history.Kept, Node: 2, Name: "job", Token: "a", Client: 1, Until: 50},
		history.Event{At: 1, Kind: history.Kept, Node: 3, Name: "job", Token: "a", Client: 1, Until: 50},
		history.Event{At: 10, Kind: history.Kept, Node: 3, Name: "job", Token: "a", Client: 1, Until: 60}, // extends the key on node 3
		history.Event{At: 20, Kind: history.Deleted, Node: 1, Name: "job", Token: "a", By: "a"},
		history.Event{At: 30, Kind: history.Kept, Node: 2, Name: "job", Token: "b", Client: 2}, // without a TTL
		history.Event{At: 90, Kind: history.End},
	)
	require.Equal(t, []history.Key{
		{Span: span(1, 20), Node: 1, Name: "job", Token: "a", Client: 1, Set: 1, Until: 50, Ended: history.Deleted, Over: 20},
		{Span: span(1, 30), Node: 2, Name: "job", Token: "a", Client: 1, Set: 1, Until: 50, Ended: history.Kept, Over: 30},
		{Span: span(1, 60), Node: 3, Name: "job", Token: "a", Client: 1, Set: 10, Until: 60, Over: 90},
		{Span: span(30, 90), Node: 2, Name: "job", Token: "b", Client: 2, Set: 30, Until: 90, Over: 90},
	}, v.Keys())
}

func TestAWriteIsLateAfterItsDeadlineOrTheEndOfTheHold(t *testing.T) {
	write := func(at, until time.Duration) history.Event {
		return history.Event{At: at, Kind: history.Write, Client: 1, Name: "job", Token: "a", Until: until}
	}
	v := intervals(
		history.Event{At: 1, Kind: history.Holds, Client: 1, Name: "job", Token: "a", Until: 50},
		write(10, 50), write(20, 15),
		history.Event{At: 30, Kind: history.Lost, Client: 1, Name: "job", Token: "a"},
		write(30, 50), write(40, 50),
	)
	var late []time.Duration
	for i := range v.Events {
		if e := &v.Events[i]; e.Kind == history.Write {
			late = append(late, max(v.Late(e), 0))
		}
	}
	require.Equal(t, []time.Duration{0, 5, 0, 10}, late)
}

// The live count in Contention misses calls that become contended later, so it may be lower than
// the final count.
func TestCallsAreContendedByOtherClientsOnly(t *testing.T) {
	events := []history.Event{
		{At: 1, Kind: history.Begin, Call: 1, Client: 1, Name: "job"}, // client 2 begins a call during this call
		{At: 2, Kind: history.Begin, Call: 2, Client: 2, Name: "job"},
		{At: 2, Kind: history.Begin, Call: 3, Client: 3, Name: "else"},
		{At: 3, Kind: history.Holds, Call: 1, Client: 1, Name: "job", Token: "a", Until: 50},
		{At: 4, Kind: history.Failed, Call: 2, Client: 2, Name: "job"},
		{At: 5, Kind: history.Begin, Call: 4, Client: 1, Name: "job"}, // not contended: the holder is client 1 itself
		{At: 6, Kind: history.Failed, Call: 4, Client: 1, Name: "job"},
		{At: 7, Kind: history.Crash, Client: 1},
		{At: 8, Kind: history.Begin, Call: 5, Client: 2, Name: "job"},
	}
	var live history.Contention
	for i := range events {
		live.Follow(&events[i])
	}
	require.Equal(t, 1, live.Calls)
	require.Equal(t, 2, intervals(events...).Contended())
}
