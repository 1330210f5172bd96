package plancheck

import (
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
)

// clientClock is the common prefix of plan.ClientClockJump and plan.ClientClockRate.
const clientClock = "client-clock-"

// disruptions holds the times at which each client was disrupted. A check exempts a lock or key
// only if a disruption overlaps its lifetime.
type disruptions struct {
	crash  map[int]history.Spans // the client crashed or was closed
	clock  map[int]history.Spans // the client's clock was stepped or ran at a changed rate
	timers map[int]history.Spans // a pause or a clock fault made its timers early or late
}

func newDisruptions(v *history.Intervals) disruptions {
	crash, clock, timers := byClient{}, byClient{}, byClient{}
	for i := range v.Events {
		if e := &v.Events[i]; e.Kind == history.Crash {
			crash.add(e.Client, history.Span{From: e.At, To: e.At})
		}
	}
	for i := range v.Faults {
		switch e := &v.Faults[i]; {
		case strings.HasPrefix(e.Fault, clientClock):
			clock.add(e.Client, e.Span)
			timers.add(e.Client, e.Span)
		case e.OfClient() && e.Length() > 0:
			timers.add(e.Client, e.Span)
		}
	}
	return disruptions{crash: crash.union(), clock: clock.union(), timers: timers.union()}
}
