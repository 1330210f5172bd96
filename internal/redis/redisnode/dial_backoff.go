package redisnode

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
)

// The bounds of the backoff between dials, and the limit on concurrent dials.
const (
	minRedial = 20 * time.Millisecond
	maxRedial = time.Second
	maxDials  = 5

	// maxPatientDials replaces maxDials, so that many clients do not fill a stalled server's maxclients.
	maxPatientDials = 2
)

// MaxConfigRedial is the longest backoff after an error that only an operator can fix. A server logs each
// refused login, and may alert on them.
const MaxConfigRedial = 10 * time.Second

// A redial decides when a sender dials again, and which error requests get until then. It does no
// I/O, and is guarded by the sender's mutex.
//
// The backoff grows after each failure, up to a second or MaxConfigRedial, and is reset when a new
// connection answers a command. A dial that fails during the backoff does not prolong it. Each pause has a
// jitter of ±50%, so that clients that see the same stall do not all reconnect at the same moment.
//
// The requests of a patient node wait through several dials. Such a node therefore dials once per
// second while requests wait, instead of once per call.
type redial struct {
	patience *patience // the sender's patience

	latest *dialing   // the newest dial, or nil if it has ended
	dials  []*dialing // all running dials, oldest first
	known  bool       // a dial has succeeded at least once

	failed  error         // why the last dial failed or the last connection ended, if known
	replied bool          // failed is an error reply, which an immediate retry would get again
	until   time.Time     // end of the backoff, during which requests fail and start no dial
	soonest time.Time     // earliest start of any dial, even for Connect
	pause   time.Duration // the current backoff, without jitter

	took     time.Duration // duration of the last successful dial and handshake
	fastest  time.Duration // duration of the fastest successful dial and handshake
	progress time.Time     // when a dial last completed a round trip
	silentAt time.Time     // when the server last proved unresponsive; zero if it has responded since
}

// A dialing is one attempt to connect.
type dialing struct {
	since  time.Time     // start time, which may be in the future
	done   chan struct{} // closed when err is set
	err    error
	cancel context.CancelFunc
}

// wait blocks until the dial ends, changed is closed, ctx ends, or it is time to start a parallel
// dial. It returns an error only if the dial failed.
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

// refusal returns the error for requests during the backoff, or nil if requests should wait for a
// connection.
func (r *redial) refusal(now time.Time) error {
	if r.latest == nil && now.Before(r.until) {
		return r.failed
	}
	return nil
}

// admitConnect returns nil if a call of Connect may dial. Connect skips the backoff, unless the server
// has replied with an error. admitConnect then returns that error or, for a patient node, shortens
// the backoff to nodeTimeout, so that each retry reaches the server.
func (r *redial) admitConnect(now time.Time, nodeTimeout time.Duration) error {
	refusal := r.refusal(now)
	if refusal == nil || !r.replied {
		return nil
	}
	if !r.patience.isPatient() {
		return refusal
	}

	r.soonest = earlier(r.soonest, now.Add(nodeTimeout))
	return nil
}

// dialsPerConnect reports whether each call of Connect starts a new dial to an unresponsive server.
func (r *redial) dialsPerConnect() bool { return !r.patience.isPatient() }

// maxAgeFor returns how old the latest dial may be before c starts another, in case that dial hangs.
// urgent is false if c needs no additional dial.
//
// On a patient node, an extension's timeout shrinks as its lock runs out of time. With that timeout as
// the maximum age, dials become more frequent as the lock nears its expiry.
func (r *redial) maxAgeFor(c *call) (maxAge time.Duration, urgent bool) {
	if !r.patience.isPatient() || c.r.Op != node.OpExtend {
		return 0, false
	}
	return max(c.timeout, r.took), true
}

// reviewAt returns when the sender must next review the requests that wait for d. deadline is the
// earliest deadline of those requests.
func (r *redial) reviewAt(d *dialing, deadline time.Time) time.Time {
	if r.patience.isPatient() { // a long timeout must not delay the next dial
		return earlier(deadline, d.since.Add(maxRedial))
	}
	return deadline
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
	r.limit(maxDials - 1)
	since := later(now, r.soonest)
	if r.latest != nil {
		since = later(since, r.latest.since.Add(minRedial))
	}
	r.latest = &dialing{since: since, done: make(chan struct{})}
	r.dials = append(r.dials, r.latest)
	if r.patience.isPatient() {
		r.limit(maxPatientDials)
	}
	return r.latest, true
}

// limit cancels dials until at most n are running. The oldest keeps running, in case dialing is merely
// slow.
func (r *redial) limit(n int) {
	for len(r.dials) > n {
		r.dials[1].cancel()
		r.ended(r.dials[1])
	}
}

// ended removes d from the running dials.
func (r *redial) ended(d *dialing) {
	r.dials = slices.DeleteFunc(r.dials, func(other *dialing) bool { return other == d })
	if r.latest == d {
		r.latest = nil
	}
}

// recovered records that a silent connection has replied after all, and cancels the dials.
func (r *redial) recovered() {
	for _, d := range r.dials {
		d.cancel()
	}
	r.latest, r.dials, r.silentAt = nil, nil, time.Time{}
}

// dialSucceeded records a new connection, and clears the last failure.
func (r *redial) dialSucceeded(took time.Duration) {
	*r = redial{
		patience: r.patience, latest: r.latest, dials: r.dials, pause: r.pause, progress: r.progress,
		known: true, took: took, fastest: min(cmp.Or(r.fastest, took), took),
	}
}

// dialFailed records a failed dial.
func (r *redial) dialFailed(err error, now time.Time) {
	switch {
	case now.Before(r.until):
		// Connect dials during the backoff too. If that made the backoff grow, requests would still be
		// refused long after a brief outage.
		r.failed = err
	case errors.Is(err, node.ErrConfig):
		r.backOff(err, now, min(2*r.pause, MaxConfigRedial))
	default:
		r.backOff(err, now, min(2*r.pause, maxRedial))
	}

	r.silentAt = time.Time{}
	if isTimeout(err) || errors.Is(err, errNotConnected) {
		r.silentAt = now
	}
	r.replied, r.soonest = false, now.Add(jitter(minRedial))
	if r.soonest.After(r.until) { // after the backoff, a request must not wait for a delayed dial
		r.soonest = r.until
	}
}

// lost records the end of a connection. unproven means that it never answered a request.
func (r *redial) lost(err error, unproven bool, now time.Time) {
	if errors.Is(err, errSilent) {
		r.silentAt = now
	}
	useless := unproven && !errors.Is(err, errHungUp)
	switch {
	case IsReply(err):
		// Even Connect waits for this backoff, so it must stay below a second with its jitter. It
		// grows slowly, because a few quick retries must not use up the time of a lock.
		r.backOff(err, now, min(r.pause*7/5, maxRedial/2))
		r.replied, r.soonest = true, r.until
	case useless && r.pause > 0: // a repeated failure, but the server is reachable: pause briefly
		r.failed, r.replied = err, false
		r.until = now.Add(jitter(minRedial))
		r.soonest = r.until
	case errors.Is(err, node.ErrTimeout): // add jitter, because all clients may have seen the stall
		r.soonest = now.Add(rand.N(minRedial)) //nolint:gosec // jitter needs no secure randomness
	}
	if useless && r.pause == 0 {
		r.pause = minRedial
	}
}

func (r *redial) backOff(err error, now time.Time, pause time.Duration) {
	r.failed = err
	r.pause = max(pause, minRedial)
	r.until = now.Add(jitter(r.pause))
}

// jitter returns a random duration between d/2 and 3d/2.
func jitter(d time.Duration) time.Duration {
	return d/2 + rand.N(d) //nolint:gosec // jitter needs no secure randomness
}
