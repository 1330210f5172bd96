package redisnode

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
)

// A timeout measures the server and the network, not this process:
//
//   - It starts when the command has been written.
//   - A command that waits behind our other commands, in the queue or deep in the
//     pipeline, times out only if the server stops replying in time.
//   - Only the reader declares a timeout, after it has found the socket empty.

const (
	// timedCalls is the number of calls at the head of the pipeline whose timeouts run
	// even while the server is replying.
	timedCalls = 64

	// maxSilence is how long a server may stay silent after a timeout before its
	// connection is replaced. It outlasts a fork, a slow fsync or a TCP retransmission.
	maxSilence = 500 * time.Millisecond

	// minGrace and maxGrace bound the last read before a timeout is declared.
	minGrace = time.Millisecond
	maxGrace = 50 * time.Millisecond
)

var errSilent = fmt.Errorf("%w, and no reply for another %v", node.ErrTimeout, maxSilence)

// watchLocked makes the reader check for timeouts no later than deadline. Replies do not reset the
// read deadline, so a busy connection sets it only about once per timeout period.
func (c *conn) watchLocked(deadline time.Time) {
	if c.alarm.IsZero() || deadline.Before(c.alarm) {
		c.setAlarmLocked(deadline)
	}
}

func (c *conn) setAlarmLocked(at time.Time) {
	c.alarm = at
	_ = c.SetReadDeadline(at) // if the connection is closed, the read fails too
}

// markProgressLocked records a reply that arrived before its timeout. It also starts the timeout of
// the call that has just become one of the first timedCalls in the pipeline.
func (c *conn) markProgressLocked() {
	c.progress = c.heard
	if calls := c.inFlight.all(); len(calls) >= timedCalls {
		calls[timedCalls-1].start = c.heard
	}
}

func (c *conn) isAlarmDueLocked() bool { return !c.alarm.IsZero() && !time.Now().Before(c.alarm) }

// checkDeadlinesLocked runs when the alarm has interrupted the read that started at
// readBegan. It returns the requests that timed out, and sets the next alarm.
func (c *conn) checkDeadlinesLocked(readBegan time.Time) []result {
	now := time.Now()
	late := now.Sub(c.alarm)
	scan := deadlineScan{now: now, silentSince: c.silentSinceLocked(now)}
	switch {
	case !readBegan.Before(c.alarm) || c.hasInput():
		// A read past its deadline fails without looking at the socket.
	case late > 0:
		scan.drained = readBegan // a reply may have arrived after the alarm
	default:
		scan.drained = now // the read was waiting until this instant
	}
	c.expireLocked(&scan)
	c.hedgeLocked(&scan)
	if !scan.next.IsZero() && !scan.next.After(now) {
		// A deadline has passed since the socket was last seen empty, so read again.
		// Whatever delayed the reader may also have delayed a local proxy or server.
		scan.next = now.Add(min(max(late, minGrace), maxGrace))
	}
	c.setAlarmLocked(scan.next)
	return scan.results
}

// silentSinceLocked returns the time since which a reply has been outstanding and no reply has
// arrived in time. It returns now if no call is in flight.
func (c *conn) silentSinceLocked(now time.Time) time.Time {
	if c.inFlight.len() == 0 {
		return now
	}
	owed := c.inFlight.all()[0].start
	if c.unwritten >= c.inFlight.len() && c.isQuiet != nil {
		// The oldest call is still being written, although the socket buffer was empty. The goroutine
		// that writes it is most likely waiting for a CPU, so allow it up to maxSilence.
		owed = earlier(owed.Add(maxSilence), now)
	}
	return later(owed, c.progress)
}

// expireLocked times out overdue calls, and retires the connection if it seems dead.
func (c *conn) expireLocked(scan *deadlineScan) {
	s := c.sender
	dead := c.expireInFlightLocked(scan)
	if errors.Is(dead, errSilent) {
		// The connection is lost, so there is nothing left to observe. For a while, the sender
		// expects to lose later connections too.
		c.observed = false
		s.losses.lost(scan.now)
	}
	if c.isRetiredLocked() {
		return // the queued and held calls have moved to the next connection
	}

	timedOutInFlight := len(scan.results) > 0 // read before queued and held calls add their results
	for key, held := range c.order {
		c.order[key] = slices.DeleteFunc(held, scan.expireUnsent)
	}
	s.queue.deleteFunc(scan.expireUnsent)

	switch {
	case dead != nil:
		scan.results = append(scan.results, c.retireLocked(dead)...)
	case timedOutInFlight && !c.hedge.overdue && s.losses.expectsLoss(scan.now):
		// A connection was lost recently, so replace this one without waiting for maxSilence. It
		// stays open and is observed: if it never replies, it is recorded as another loss.
		c.observed = true
		scan.results = append(scan.results, c.retireLocked(node.ErrTimeout)...)
	case timedOutInFlight:
		// The server may only have paused, so the connection stays. Callers that wait in this
		// server's queue for a lock move to a node that responds.
		go s.turns.abandon(node.ErrTimeout)
	}
}

// expireInFlightLocked times out the overdue calls in flight. If the connection seems dead, it
// returns the cause.
func (c *conn) expireInFlightLocked(scan *deadlineScan) (dead error) {
	// Once a connection is retired, its death matters only if it is being observed.
	deathMatters := !c.isRetiredLocked() || c.observed
	calls := c.inFlight.all()
	timed := min(timedCalls, len(calls)-c.unwritten)
	for i := range calls {
		call := &calls[i]
		deadline := call.start.Add(call.timeout)
		if i >= timed { // deep in the pipeline or still being written, so not delayed by the server alone
			deadline = scan.waitingDeadline(call)
		}
		// An expired call stays in flight to match its late reply, and must not time out twice.
		if !call.expired && scan.hasPassed(deadline) {
			c.timeOutLocked(call, scan)
		}
		if !call.expired || !deathMatters {
			continue
		}
		switch {
		case c.sender.isLong(call) && !scan.hasPassed(later(call.start, c.heard).Add(maxStall)):
			// The hedge finds out whether the connection is dead.
		case c.ping == pingSent:
			// The check of an idle connection has failed. A NAT has probably dropped the
			// connection, so waiting longer would not help.
			dead = node.ErrTimeout
		case scan.hasPassed(later(deadline, c.heard).Add(maxSilence)):
			// Not even a late reply has arrived for maxSilence after the timeout.
			dead = errSilent
		}
	}
	return dead
}

// timeOutLocked fails a call in flight, and releases the calls held behind it.
func (c *conn) timeOutLocked(late *call, scan *deadlineScan) {
	if c.sender.isLong(late) && !c.heard.After(late.start) && !c.isRetiredLocked() {
		c.markOverdueLocked(scan.now)
	}
	if late.r == nil {
		late.expired = true
		return
	}
	scan.results = append(scan.results, late.expire(node.ErrTimeout))
	held := c.order.done(late)
	for i := range held { // waiting for a silent server counts toward their timeouts
		held[i].start, held[i].timeout = scan.now, scan.waitingDeadline(&held[i]).Sub(scan.now)
	}
	c.sender.queue.pushFront(held...)
	c.wakeWriter()
}

// A deadlineScan is one pass over the calls of a connection.
type deadlineScan struct {
	now         time.Time
	drained     time.Time // every reply that arrived before this has been read
	silentSince time.Time

	next    time.Time // the earliest deadline that has not passed
	results []result
}

// hasPassed reports whether the server is known to have missed deadline. If not, it lowers s.next
// to deadline, so that the deadline is checked again.
func (s *deadlineScan) hasPassed(deadline time.Time) bool {
	if deadline.After(s.drained) {
		s.next = earlier(s.next, deadline)
		return false
	}
	return true
}

// waitingDeadline returns the deadline of a call that waits behind other calls.
func (s *deadlineScan) waitingDeadline(c *call) time.Time {
	return later(c.start, s.silentSince).Add(c.timeout)
}

// expireUnsent reports whether an unwritten call is withdrawn or overdue, and if so
// records its result.
func (s *deadlineScan) expireUnsent(c call) bool {
	if !c.r.IsAnswered() && !s.hasPassed(s.waitingDeadline(&c)) {
		return false
	}
	s.results = append(s.results, result{call: c, Answer: notSent(node.ErrTimeout)})
	return true
}

// earlier returns the earlier of two times. A zero a means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

const lossMemory = 10 * time.Second

// A lossHistory predicts whether a connection will recover from a timeout. A paused server replies
// late, and reconnecting only adds to its load. A faulty NAT or proxy drops connections
// permanently, and waiting only fails more requests.
//
// A late reply does not clear a recorded loss. On a network with both faults, waiting for one dead
// connection fails more requests than replacing many slow connections.
//
// A connection that is replaced early stays open until it replies or counts as lost. Otherwise
// continuing losses would go unnoticed, and cause a stall of maxSilence every lossMemory.
type lossHistory struct {
	lastAt time.Time
}

// lost records that a connection stayed silent for maxSilence.
func (h *lossHistory) lost(now time.Time) { h.lastAt = now }

// expectsLoss reports whether to replace a connection at its first timeout.
func (h *lossHistory) expectsLoss(now time.Time) bool {
	return !h.lastAt.IsZero() && now.Sub(h.lastAt) < lossMemory
}

// isStalledLocked reports whether the connection will probably be replaced: a loss is expected,
// and a reply is taking longer than the whole handshake did. New calls then stay in the queue,
// from which they can still move to the next connection.
func (c *conn) isStalledLocked(now time.Time) bool {
	s := c.sender
	return s.losses.expectsLoss(now) && now.Sub(c.silentSinceLocked(now)) > s.redial.took
}
