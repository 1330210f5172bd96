package liveness_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/liveness"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// The times in these tests have no unit. The faults are over at 1000.
const healed = 1000

// run returns the intervals of a history with five nodes.
func run(parts ...[]history.Event) *history.Intervals {
	h := &history.History{Header: history.Header{Nodes: 5, Quorum: 3}}
	h.Events = append(slices.Concat(parts...), history.Event{At: healed, Kind: history.Healed})
	return h.Intervals()
}

func fault(name string, node, client int, from, to time.Duration) []history.Event {
	return []history.Event{
		{At: from, Kind: history.Fault, Fault: name, Node: node, Client: client},
		{At: to, Kind: history.Heal, Fault: name, Node: node, Client: client},
	}
}

func kill(node int, from, to time.Duration) []history.Event {
	return fault(plan.Kill, node, 0, from, to)
}

// refused returns a failed call of client 1.
func refused(from, to time.Duration) []history.Event {
	call := int(from) + 1
	return []history.Event{
		{At: from, Kind: history.Begin, Client: 1, Call: call},
		{At: to, Kind: history.Failed, Client: 1, Call: call},
	}
}

// hold returns a hold of client 2 that an event of the given kind ends.
func hold(from, to time.Duration, end history.Kind) []history.Event {
	token := from.String()
	return []history.Event{
		{At: from, Kind: history.Holds, Client: 2, Token: token, Until: to},
		{At: to, Kind: end, Client: 2, Token: token},
		{At: to + 5, Kind: history.Released, Client: 2, Token: token},
	}
}

func span(from, to time.Duration) history.Span { return history.Span{From: from, To: to} }

func TestAnOutageExcludesTheTimesWithoutAQuorumAndTheFaultsOfClients(t *testing.T) {
	for name, test := range map[string]struct {
		others []history.Event
		want   []history.Span // the outages of node 1, which is down from 100 to 500
	}{
		"no other fault":       {nil, []history.Span{span(100, 500)}},
		"a minority":           {kill(2, 50, 300), []history.Span{span(100, 500)}},
		"minorities in turn":   {slices.Concat(kill(2, 50, 300), kill(3, 301, 600)), []history.Span{span(100, 500)}},
		"two faults of a node": {slices.Concat(kill(2, 50, 300), fault(plan.Reset, 2, 0, 200, 400)), []history.Span{span(100, 500)}},
		"a majority":           {slices.Concat(kill(2, 50, 300), kill(3, 200, 400)), []history.Span{span(100, 200), span(300, 500)}},
		"more than a majority": {slices.Concat(kill(2, 50, 300), kill(3, 50, 350), kill(4, 50, 400)), []history.Span{span(350, 500)}},
		"never a quorum":       {slices.Concat(kill(2, 50, 600), kill(3, 50, 600)), nil},
		"a paused client":      {fault(plan.PauseClient, 0, 1, 400, 600), []history.Span{span(100, 400)}},
		"a crash":              {fault(plan.CrashClient, 0, 1, 200, 200), []history.Span{span(100, 200), span(200, 500)}},
		"an instant fault":     {fault(plan.NoScript, 1, 0, 700, 701), []history.Span{span(100, 500)}},
	} {
		t.Run(name, func(t *testing.T) {
			var got []history.Span
			for _, o := range liveness.Outages(run(refused(0, healed), kill(1, 100, 500), test.others), 0) {
				if o.Node == 1 {
					got = append(got, o.Span)
					assert.Equal(t, o.Span, o.Wait)
					assert.Equal(t, o.Span == span(100, 500), o.Whole)
				}
			}
			assert.Equal(t, test.want, got)
		})
	}
}

func TestAWaitNeedsARequestAndNoHolder(t *testing.T) {
	const gap = 10
	noticesLate := []history.Event{
		{At: 50, Kind: history.Holds, Client: 2, Token: "a", Until: 150},
		{At: 300, Kind: history.Holds, Client: 2, Token: "a", Until: 120}, // it had asked the hung node at 120
		{At: 300, Kind: history.Lost, Client: 2, Token: "a"},
	}
	for name, test := range map[string]struct {
		events  []history.Event
		wait    history.Span
		granted bool
	}{
		"a holder from before the fault": {slices.Concat(refused(0, 900), hold(50, 150, history.Release)), span(150, 500), false},
		"grants at the edges":            {slices.Concat(refused(0, 900), hold(110, 120, history.Release), hold(490, 510, history.Release)), span(120, 490), false},
		"a grant in the middle":          {slices.Concat(refused(0, 900), hold(200, 200, history.Release)), span(200, 500), true},
		"a holder that notices late":     {slices.Concat(refused(0, 900), noticesLate), span(150, 500), false},
		"a client that polls":            {slices.Concat(refused(200, 210), refused(220, 230), refused(240, 250)), span(200, 250), false},
		"a client that stops asking":     {slices.Concat(refused(100, 150), refused(161, 300)), span(161, 300), false},
		"no request during the fault":    {refused(0, 50), span(0, 0), false},
	} {
		t.Run(name, func(t *testing.T) {
			outages := liveness.Outages(run(kill(1, 100, 500), test.events), gap)
			require.Len(t, outages, 1)
			assert.Equal(t, test.wait, outages[0].Wait)
			assert.Equal(t, test.granted, outages[0].Granted)
		})
	}
}

func TestALossIsALockThatEndsUnderARunningHolder(t *testing.T) {
	lost := hold(100, 200, history.Lost)
	for name, test := range map[string]struct {
		events []history.Event
		isLoss bool
	}{
		"a release":               {hold(100, 200, history.Release), false},
		"a loss":                  {lost, true},
		"a loss after the faults": {hold(900, healed+1, history.Lost), false},
		"a killed command":        {slices.Concat(lost, fault(plan.CrashClient, 0, 2, 202, 202)), false},
		"a terminated command":    {slices.Concat(lost, fault(plan.CloseClient, 0, 2, 150, 150)), false},
		"a later crash":           {slices.Concat(lost, fault(plan.CrashClient, 0, 2, 300, 300)), true},
		"another client's crash":  {slices.Concat(lost, fault(plan.CrashClient, 0, 1, 150, 150)), true},
		"a paused holder":         {slices.Concat(lost, fault(plan.PauseClient, 0, 2, 150, 190)), true},
	} {
		t.Run(name, func(t *testing.T) {
			losses := liveness.Losses(run(test.events))
			if !test.isLoss {
				assert.Empty(t, losses)
				return
			}
			require.Len(t, losses, 1)
			assert.Equal(t, span(100, 200), losses[0].Span)
			assert.Equal(t, 2, losses[0].Client)
		})
	}
}
