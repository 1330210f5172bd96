package redlocktest

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
)

// A message tracks a command from its arrival until it has been answered and either executed or
// lost. It is guarded by the node's mutex.
type message struct {
	conn     *conn
	request  *node.Request  // nil once it is answered or about to be
	deadline time.Time      // when the request times out, or its wait ends if it is parked
	command  Record         // the command, without its result
	number   int            // index in the journal
	watch    tracking.Watch // begins if the command is accepted; zero if there is none

	reply    node.Answer // the answer to deliver when timer fires
	timer    *time.Timer // delivers reply
	delivery *time.Timer // delivers a delayed message; nil once it has arrived
	mute     bool        // the real reply is dropped, so the request times out
	parked   bool        // the request waits in the node's queue
	accepted bool        // it counts in node.accepted
}

// A reply is an answer to deliver after the mutex is unlocked.
type reply struct {
	message *message
	request *node.Request
	answer  node.Answer
	park    bool // the request is parked instead of being answered
}

// give delivers replies, and then the reports that are ready.
func (n *Node) give(replies []reply) {
	for _, r := range replies {
		if r.park {
			r.request.ParkWith(r.answer)
			continue
		}
		r.request.Answer(r.answer)
		if r.message.accepted { // constant once the request has been taken
			n.answered(r.message)
		}
	}
	n.giveReports()
}

// arriveLocked accepts a request that has begun, and returns the replies that are ready.
func (n *Node) arriveLocked(c *conn, r *node.Request) (replies []reply) {
	at := time.Now()
	command := Record{Command: *r.Command, Arrived: at}
	m := &message{
		conn:     c,
		request:  r,
		deadline: at.Add(r.Timeout),
		command:  command,
		number:   n.log.add(command),
		reply:    node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout},
	}
	if r.Op == node.OpQueue {
		c.listening = n.downs
	}
	if watch, ok := tracking.WatchOf(r); ok && r.Op == node.OpExtend {
		m.watch = watch
	}
	switch {
	case n.late > 0:
		n.late--
		m.mute = true
		m.delivery = time.AfterFunc(n.lateBy, func() { n.deliver(m) })
	case n.mode == hung:
		n.held = append(n.held, m)
	default:
		replies = n.carryOutLocked(m, at)
	}
	if m.request != nil && m.timer == nil {
		n.waitLocked(m, r.Timeout)
	}
	return replies
}

// carryOutLocked executes the command and returns the replies that are ready, including the
// reply to a waiter that was granted the key.
func (n *Node) carryOutLocked(m *message, now time.Time) []reply {
	before := n.keys[m.command.Key]
	answer, passed := n.executeLocked(m)
	n.updateWatchesLocked(m, answer.Vote, before)
	if m.conn.reportsUptime {
		answer.RunID, answer.Uptime = n.process.runID, max(n.clock.Now()-n.process.started, 0)
	}
	replies := n.answerLocked(m, answer, now)
	if passed != nil {
		replies = append(replies, n.answerLocked(passed, node.Answer{Vote: node.VoteYes}, now)...)
	}
	return replies
}

// answerLocked records answer and returns it if it can be delivered immediately. If a fault
// delays or drops it, the message's timer later delivers the answer or a timeout.
func (n *Node) answerLocked(m *message, answer node.Answer, now time.Time) []reply {
	n.log.done(m.number, answer, now)
	if m.request == nil || m.mute {
		return nil
	}
	if n.drop > 0 {
		n.drop--
		m.mute = true
		return nil
	}
	if n.slow > m.deadline.Sub(now) {
		return nil
	}
	m.reply = answer
	if answer.Vote == node.VoteYes && !m.accepted {
		m.accepted = true
		n.accepted[m.claim()]++
	}
	if n.slow == 0 {
		return n.arrivedLocked(m)
	}
	n.waitLocked(m, n.slow)
	return nil
}

// arrivedLocked returns m.reply for delivery to the client. For a first VoteQueued it parks the
// request instead, and delivers the reply when the wait time ends.
func (n *Node) arrivedLocked(m *message) []reply {
	if m.request != nil && m.reply.Vote == node.VoteQueued && !m.parked {
		patience := n.patienceLocked(m)
		m.parked, m.deadline = true, time.Now().Add(patience)
		n.waitLocked(m, patience)
		return []reply{{request: m.request, answer: m.reply, park: true}}
	}
	if r := n.takeLocked(m); r != nil {
		return []reply{{message: m, request: r, answer: m.reply}}
	}
	return nil
}

// waitLocked schedules the delivery of m.reply after d.
func (n *Node) waitLocked(m *message, d time.Duration) {
	n.open[m] = struct{}{}
	d = max(d, 1) // a timer of zero may crash the race detector: see package clock
	if m.timer != nil {
		m.timer.Reset(d)
		return
	}
	m.timer = time.AfterFunc(d, func() {
		n.mu.Lock()
		replies := n.arrivedLocked(m)
		n.mu.Unlock()
		n.give(replies)
	})
}

// takeLocked claims the request so that it is answered only once. It returns nil if the request
// was already claimed.
func (n *Node) takeLocked(m *message) *node.Request {
	r := m.request
	m.request = nil
	if m.timer != nil {
		m.timer.Stop()
	}
	if m.delivery == nil {
		delete(n.open, m)
	}
	return r
}

// deliver handles the arrival of a message delayed by DeliverLate.
func (n *Node) deliver(m *message) {
	n.mu.Lock()
	replies := n.deliverLocked(m)
	n.mu.Unlock()
	n.give(replies)
}

func (n *Node) deliverLocked(m *message) []reply {
	if m.delivery == nil { // its connection was closed
		return nil
	}
	m.delivery = nil
	if m.request == nil {
		delete(n.open, m)
	}
	switch n.mode {
	case up:
		return n.carryOutLocked(m, time.Now())
	case hung:
		n.held = append(n.held, m)
	case down: // a node that is down loses the message
	}
	return nil
}

// breakLocked breaks connection c, or all connections if c is nil, and returns replies that fail
// the outstanding requests with err. If c is not nil, its delayed messages are discarded.
func (n *Node) breakLocked(c *conn, err error) []reply {
	broken := make([]*message, 0, len(n.open))
	for m := range n.open {
		if c == nil || m.conn == c {
			broken = append(broken, m)
		}
	}
	slices.SortFunc(broken, func(a, b *message) int { return cmp.Compare(a.number, b.number) })
	var replies []reply
	for _, m := range broken {
		if c != nil && m.delivery != nil {
			m.delivery.Stop()
			m.delivery = nil
		}
		vote := node.VoteUnknown
		if m.parked {
			vote = node.VoteQueued
		}
		if r := n.takeLocked(m); r != nil {
			replies = append(replies, reply{message: m, request: r, answer: node.Answer{Vote: vote, Err: err}})
		}
	}
	return replies
}
