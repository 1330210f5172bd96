package plancheck

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

const (
	settleTries   = 8               // maximum rounds of a TryAcquire after split votes
	finishRounds  = 4               // rounds to finish a Resume or to release a failed set
	extendRounds  = 3               // rounds of an extension, including two that it may wait for
	realTimeSlack = 4 * time.Second // extra time allowed for every call in real time
	noScript      = "no-script"     // plan.NoScript
)

// Durations finds calls that took longer than the library promises:
//   - an acquisition returns within NodeTimeout of the end of its caller's context;
//   - TryAcquire makes at most 8 rounds of NodeTimeout, with waits of at most RetryMax between
//     them;
//   - Resume and calls for a set may need four NodeTimeouts after the end of their context, and
//     TryAcquireAll may try each name twice;
//   - the loss guard may delay each of those rounds, and may delay Resume even after the end of its
//     context;
//   - an extension takes a NodeTimeout, and may wait for two other extensions of the same lock;
//   - a release takes a NodeTimeout, and may wait for one command of its lock that is still in
//     flight. It may also wait for one script of its client's other acquisitions of the same name,
//     including a repeated delete of a key that such an acquisition may have left during a fault.
//     After a node has lost its scripts, each command may need a NOSCRIPT retry.
//
// Each call may first wait up to ConnectTimeout for connections if the network is unreliable, or if
// the nodes, the network or the client had a fault during the call or the second before it. In
// those cases, and without Header.Quick, a try may find no quorum, so the last try may start RetryFor
// later. Retries never extend the time after the end of a context.
//
// The check skips calls during which their client had a fault. In real time each call may take 4 s
// longer.
func (x *Checker) Durations() (wrong check.Findings) {
	isCalm := x.calm(redial + 2*x.Timeout)
	_, faultsOf := x.clientFaults()
	releaseLimit := x.releaseLimits()
	judge := func(e *history.Event, s history.Span, limit time.Duration, what string) {
		if limit = x.allowed(limit); s.Length() > limit && faultsOf[e.Client].Count(s) == 0 {
			f := result(e, fmt.Sprintf("%s %q for %v, want at most %v", what, e.Name, s.Length(), limit))
			f.Check, f.From, f.To = CheckDuration, s.From, s.To
			wrong.Add(f)
		}
	}
	connecting := func(client int, s history.Span) time.Duration {
		if x.Reliable && isCalm(client, s) {
			return 0
		}
		return x.Connect
	}
	retrying := func(client int, s history.Span) time.Duration {
		if x.Reliable && x.Quick && isCalm(client, s) {
			return 0
		}
		return x.RetryFor
	}

	for i := range x.Calls {
		c := &x.Calls[i]
		if c.Outcome == history.Crashed {
			continue
		}
		e := &history.Event{Client: c.Client, Name: c.Name}
		rounds, tries := time.Duration(1), time.Duration(1)
		if !c.IsPlain() {
			rounds = finishRounds
		}
		if c.Set != 0 {
			tries = 2 * time.Duration(len(x.Locks))
		}
		finish := rounds * x.Timeout
		if c.Ticket != "" {
			finish += x.maxDelay(c)
		}
		if c.Ends > 0 {
			judge(e, history.Span{From: min(c.Ends, c.To), To: c.To}, finish, "ignored its cancelled context and kept acquiring")
		}
		if c.Try {
			series := settleTries*(x.Timeout+x.maxDelay(c)) + (settleTries-1)*x.RetryMax
			judge(e, c.Span, connecting(c.Client, c.Span)+tries*(retrying(c.Client, c.Span)+series), "was acquiring")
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
			judge(e, s, extendRounds*(x.Timeout+connecting(e.Client, s)+retrying(e.Client, s)), "was extending")
		case history.Released:
			judge(e, s, releaseLimit(e)+connecting(e.Client, s)+retrying(e.Client, s), "was releasing")
		}
	}
	wrong.Sort()
	return wrong
}

// releaseLimits returns a function that computes the time limit of a Released event,
// excluding the wait for connections.
func (x *Checker) releaseLimits() func(*history.Event) time.Duration {
	senders := map[history.Holding][]*history.Event{} // each lock's grant and extensions
	flushed := x.End + 1
	isAcquiring, isCleaning := x.acquiring(), x.cleaning()
	for i := range x.Events {
		e := &x.Events[i]
		switch lock := (history.Holding{Client: e.Client, Token: e.Token}); {
		case e.Kind == history.Extended, e.Kind == history.Holds && senders[lock] == nil:
			senders[lock] = append(senders[lock], e)
		case e.Kind == history.Fault && e.Fault == noScript:
			flushed = min(flushed, e.At)
		}
	}
	return func(release *history.Event) time.Duration {
		command := x.Timeout
		if flushed <= release.At { // a flushed script is reloaded only on its next use
			command *= 2
		}
		var wait time.Duration
		for _, e := range senders[history.Holding{Client: release.Client, Token: release.Token}] {
			// A call returns once a quorum has replied, so requests to other nodes may still be in
			// flight.
			answered := e.At + command
			if e.Kind == history.Extended || e.Fence != 0 { // a repair or fencing round may follow
				answered += command
			}
			if e.Called <= release.Called {
				wait = max(wait, answered-release.Called)
			}
		}
		wait = min(wait, command)
		// Commands for one key stay in order. A failed call can leave a SET and its rollback in
		// flight.
		if isAcquiring(release, history.Span{From: release.Called - 2*command, To: release.Called + wait}) || isCleaning(release) {
			wait += command
		}
		return wait + command
	}
}

// acquiring returns a function that reports whether the client of a Released event was acquiring
// the same name during s. Calls that were granted before the release do not count.
func (x *Checker) acquiring() func(release *history.Event, s history.Span) bool {
	type key struct {
		client  int
		name    string
		granted bool
	}
	calls := overlays[key]{}
	for i := range x.Calls {
		c := &x.Calls[i]
		calls.add(key{c.Client, c.Name, c.Outcome == history.Granted}, c.Span)
	}
	calls.sort()
	return func(e *history.Event, s history.Span) bool {
		return calls[key{e.Client, e.Name, false}].Count(s) > 0 ||
			calls[key{e.Client, e.Name, true}].Count(history.Span{From: e.Called + 1, To: s.To}) > 0
	}
}

// cleaning returns a function that reports whether the client of a Released event may have been repeating a
// delete of the same name. A SET that has timed out during a node's fault may still arrive, so the client
// repeats its delete for up to two TTLs.
func (x *Checker) cleaning() func(release *history.Event) bool {
	type key struct {
		client int
		name   string
	}
	faults, cleanups := x.NodeFaults(), overlays[key]{}
	for i := range x.Calls {
		if c := &x.Calls[i]; faults.Meet(c.Span) {
			cleanups.add(key{c.Client, c.Name}, history.Span{From: c.To, To: c.To + x.withDrift(2*c.TTL)})
		}
	}
	cleanups.sort()

	return func(e *history.Event) bool {
		return cleanups[key{e.Client, e.Name}].Count(history.Span{From: e.Called, To: e.At}) > 0
	}
}

// allowed returns the time limit to enforce for an operation that the library promises within
// limit.
func (x *Checker) allowed(limit time.Duration) time.Duration {
	if x.Exact {
		return x.withDrift(limit) + time.Millisecond
	}
	return limit + realTimeSlack
}
