package redisnode

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Pauses between attempts to connect, and how many may be under way at once.
const (
	minRedial = 20 * time.Millisecond
	maxRedial = time.Second
	maxDials  = 5
)

// A redial decides when a sender connects again, and what requests are told until
// then. It does no I/O; the sender's mutex guards it.
//
// The pause after a failure doubles up to a second, until a command has been
// answered on a new connection. All pauses are random within half of themselves
// and one and a half: a stall that all clients see must not make them all connect
// at one moment.
type redial struct {
	latest *dialing   // the latest attempt under way; nil: none
	dials  []*dialing // all attempts under way, oldest first
	known  bool       // an attempt has succeeded

	failed  error         // why the last attempt failed or the last connection ended, if that is known
	replied bool          // the server itself said so: asking again soon gets the same answer
	until   time.Time     // requests are told failed before, and start no attempt
	soonest time.Time     // no attempt before at all
	pause   time.Duration // from one failure to the next

	took     time.Duration // duration of the last successful dial and handshake
	progress time.Time     // when a dial last completed a round trip
	silentAt time.Time     // when the server last proved unresponsive; zero if it has responded since
}

// A dialing is one attempt to connect.
type dialing struct {
	since  time.Time     // when it begins or began
	done   chan struct{} // closed when err is set
	err    error
	cancel context.CancelFunc
}

// wait waits for the result of an attempt to connect, for a connection made
// meanwhile, or until it is time to look whether another attempt does better.
func (d *dialing) wait(ctx context.Context, changed <-chan struct{}) error {
	timer := time.NewTimer(max(time.Until(d.since.Add(maxRedial)), minRedial))
	defer timer.Stop()
	select {
	case <-changed:
	case <-d.done:
		return d.err
	case <-timer.C:
	case <-ctx.Done():
	}
	return nil
}

// refusal returns what requests are told that find no connection, or nil if they
// are to wait for one.
func (r *redial) refusal(now time.Time) error {
	if r.latest == nil && now.Before(r.until) {
		return r.failed
	}
	return nil
}

// isUnresponsive reports whether the server has recently ignored a connection or a
// dial for a long time, and has not responded since.
func (r *redial) isUnresponsive(now time.Time) bool {
	return !r.silentAt.IsZero() && now.Sub(r.silentAt) < time.Minute
}

// next returns the latest dial if it is younger than maxAge, and otherwise a new one:
// a server that has recovered may never have received the earlier dials.
func (r *redial) next(now time.Time, maxAge time.Duration) (d *dialing, begins bool) {
	if r.latest != nil && now.Sub(r.latest.since) < maxAge {
		return r.latest, false
	}
	if len(r.dials) >= maxDials {
		r.dials[1].cancel() // the oldest keeps running, in case dialing is merely slow
		r.ended(r.dials[1])
	}
	since := later(now, r.soonest)
	if r.latest != nil {
		since = later(since, r.latest.since.Add(minRedial))
	}
	r.latest = &dialing{since: since, done: make(chan struct{})}
	r.dials = append(r.dials, r.latest)
	return r.latest, true
}

// ended takes note that an attempt came to its end.
func (r *redial) ended(d *dialing) {
	r.dials = slices.DeleteFunc(r.dials, func(other *dialing) bool { return other == d })
	if r.latest == d {
		r.latest = nil
	}
}

// dialSucceeded takes note of a new connection.
func (r *redial) dialSucceeded(took time.Duration) {
	*r = redial{latest: r.latest, dials: r.dials, pause: r.pause, known: true, took: took, progress: r.progress}
}

// dialFailed records a failed dial.
func (r *redial) dialFailed(err error, now time.Time) {
	r.backOff(err, now)
	r.silentAt = time.Time{}
	if isTimeout(err) || errors.Is(err, errNotConnected) {
		r.silentAt = now
	}
	r.replied, r.soonest = false, now.Add(jitter(minRedial))
	if r.soonest.After(r.until) { // no request waits for an attempt that waits
		r.soonest = r.until
	}
}

// lost takes note of the end of a connection. unproven: no command had been
// answered on it.
func (r *redial) lost(err error, unproven bool, now time.Time) {
	if errors.Is(err, errSilent) {
		r.silentAt = now
	}
	useless := unproven && !errors.Is(err, errHungUp)
	switch {
	case isReply(err):
		r.backOff(err, now)
		r.replied, r.soonest = true, r.until
	case useless && r.pause > 0: // the second one: a short pause, the server is there
		r.failed, r.replied = err, false
		r.until = now.Add(jitter(minRedial))
		r.soonest = r.until
	case errors.Is(err, node.ErrTimeout): // perhaps the server stalled, for all its clients
		r.soonest = now.Add(rand.N(minRedial)) //nolint:gosec // not a secret
	}
	if useless && r.pause == 0 {
		r.pause = minRedial
	}
}

func (r *redial) backOff(err error, now time.Time) {
	r.failed = err
	r.pause = min(max(2*r.pause, minRedial), maxRedial)
	r.until = now.Add(jitter(r.pause))
}

// jitter returns a random time around d.
func jitter(d time.Duration) time.Duration {
	return d/2 + rand.N(d) //nolint:gosec // not a secret
}
