package plancheck

import (
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// This file has the rule Away of docs/algorithm.md.

// slowRedial is how much longer than usual a node may take to answer on a new connection.
const slowRedial = 500 * time.Millisecond

// away returns the periods in which the client may count a node as away. Each lasts until the client, if it
// is waiting for a lock, must have seen the node come back.
func (x *Checker) away(client int) []history.Episode {
	faults := slices.DeleteFunc(slices.Clone(x.Faults), func(e history.Episode) bool { return e.Node == 0 })
	own := slices.DeleteFunc(slices.Clone(faults), func(e history.Episode) bool { return e.Client != 0 && e.Client != client })

	var away []history.Episode
	if x.Backend == "sim" {
		away = slices.DeleteFunc(slices.Clone(own), func(e history.Episode) bool { return !isRestart(e.Fault) && !isLoading(&e) })
		away = append(away, x.longSilences(own)...)
	} else {
		// A real connection needs a handshake, which fails wherever a delete would.
		away = slices.DeleteFunc(faults, func(e history.Episode) bool { return !x.stopsDeletes(e.Fault) })
	}

	for i := range away {
		away[i].To = x.seenBack(&away[i], own)
	}
	return away
}

func isLoading(e *history.Episode) bool {
	return e.Fault == plan.ErrorReply && strings.HasPrefix(e.Size.Reply, "LOADING")
}

// seenBack returns when a waiting client must have had an answer without an error from the node of e. The
// client's faults are sorted by their start.
func (x *Checker) seenBack(e *history.Episode, faults []history.Episode) time.Duration {
	pause := reconnectSpacing
	if isLoading(e) {
		// No connection has ended, so without a quorum only the waiter's next attempt asks the node.
		pause = max(pause, x.RetryMax)
	}
	delay := x.withDrift(pause) + x.Timeout

	back := e.To + delay
	for i := range faults {
		// A fault that begins before the client's next request can fail that request too.
		if f := &faults[i]; f.Node == e.Node && f.From <= back && x.failsRequests(f) {
			back = max(back, f.To+delay)
		}
	}
	return back
}

// failsRequests reports whether a request may get an error, or no answer in time, because of e.
func (x *Checker) failsRequests(e *history.Episode) bool {
	switch e.Fault {
	case plan.Slow, plan.LateDeliver:
		return e.Size.By >= x.Timeout
	case plan.Duplicate: // the original is answered as usual
		return false
	default:
		return e.Fault == plan.DropReply || x.stopsDeletes(e.Fault)
	}
}

// longSilences returns the periods in which a new connection to a node may have been waiting for its first
// answer for more than slowRedial, because of one of the faults or of several in a row.
func (x *Checker) longSilences(faults []history.Episode) (long []history.Episode) {
	silences := map[int][]history.Span{} // by node
	for i := range faults {
		if s, ok := x.silence(&faults[i]); ok {
			silences[faults[i].Node] = append(silences[faults[i].Node], s)
		}
	}

	patience := time.Duration(float64(slowRedial) * (1 - x.Drift)) // on the fastest clock
	for node, spans := range silences {
		for _, s := range history.Union(spans, 0) {
			if s.From += patience; s.From < s.To {
				long = append(long, history.Episode{Span: s, Node: node})
			}
		}
	}
	return long
}

// silence returns the time for which e can keep a new connection without an answer, or false if it cannot.
func (x *Checker) silence(e *history.Episode) (history.Span, bool) {
	switch e.Fault {
	case plan.Pause, plan.HoldUp: // the answer comes as soon as the fault ends
		return e.Span, true
	case plan.Partition, plan.DropRequest, plan.DropReply: // the last lost request has to time out
		return history.Span{From: e.From, To: e.To + x.Timeout}, true
	case plan.Slow, plan.LateDeliver: // with a shorter delay, each request is answered in time
		return history.Span{From: e.From, To: e.To + min(e.Size.By, x.Timeout)}, e.Size.By >= min(x.Timeout, slowRedial)
	default:
		return history.Span{}, false
	}
}
