package check

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

const (
	settleTries = 8               // rounds in which a TryAcquire settles a split
	busy        = 4 * time.Second // what every call may take longer in real time
)

// Durations finds calls that took longer than the library promises:
//   - an acquisition returns within NodeTimeout of the end of its caller's context;
//   - TryAcquire makes at most 8 rounds of NodeTimeout, with waits of at most RetryMax between them;
//   - an extension takes a NodeTimeout, and may wait for two others of its lock;
//   - a release takes a NodeTimeout.
//
// Each may first wait for connections, for ConnectTimeout at most, if a fault acted on nodes or the
// network until a second before the call, or the network is not reliable. Calls during which their
// client was stopped are left out. In real time each call may take 4 s longer.
func Durations(h *history.History) Findings { return newIndex(h).durations() }

func (x *index) durations() (wrong Findings) {
	isCalm := x.calm(redial + 2*x.Timeout)
	_, faultsOf := x.clientFaults()
	judge := func(e *history.Event, s history.Span, limit time.Duration, what string) {
		if limit = x.allowed(limit); s.Length() > limit && faultsOf[e.Client].Count(s) == 0 {
			wrong.add(func() Finding {
				f := result(e, fmt.Sprintf("%s %q for %v, want at most %v", what, e.Name, s.Length(), limit))
				f.Check, f.From, f.To = CheckDuration, s.From, s.To
				return f
			})
		}
	}
	connecting := func(client int, s history.Span) time.Duration {
		if x.Reliable && isCalm(client, s) {
			return 0
		}
		return x.Connect
	}
	for i := range x.Calls {
		c := &x.Calls[i]
		if c.Outcome == history.Crashed {
			continue
		}
		e := &history.Event{Client: c.Client, Name: c.Name}
		if c.Ends > 0 {
			judge(e, history.Span{From: min(c.Ends, c.To), To: c.To}, x.Timeout, "went on, after its context had ended, to ask for")
		}
		if c.Try {
			judge(e, c.Span, connecting(c.Client, c.Span)+settleTries*x.Timeout+(settleTries-1)*x.RetryMax, "tried to get")
		}
	}
	for i := range x.Events {
		e := &x.Events[i]
		if e.Called == 0 {
			continue
		}
		s := history.Span{From: e.Called, To: e.At}
		switch e.Kind {
		case history.Extended:
			judge(e, s, 3*(x.Timeout+connecting(e.Client, s)), "was extending")
		case history.Released:
			judge(e, s, x.Timeout+connecting(e.Client, s), "was releasing")
		}
	}
	wrong.sort()
	return wrong
}

// allowed returns how long something may take that the library promises within limit.
func (x *index) allowed(limit time.Duration) time.Duration {
	if x.Exact {
		return x.grown(limit) + time.Millisecond
	}
	return limit + busy
}
