package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
	"github.com/quorumlock/redlock/node"
)

// A subscription is the connection on which a server sends queue notifications to a link; see
// [node.OpQueue].
type subscription struct {
	*connection
	server node.Node // the server's end of the connection; closing it disconnects the waiters

	// guarded by sim.mu
	parked []*message // waiting OpQueue requests, in the order of their replies
	ended  bool       // the server has detected that the connection is closed
}

// subscribeLocked returns the link's subscription, creating it if necessary. The subscription lasts
// until a fault breaks it or the link is closed.
func (l *link) subscribeLocked() *subscription {
	if l.sub == nil {
		l.sub = &subscription{connection: l.sim.newConnection(), server: l.server.store.Conn()}
	}
	return l.sub
}

// enqueue executes an OpQueue on the store. If the request must wait, the answer's Left is the
// maximum wait. The store then sends no second answer; a grant arrives as a notification on the
// link's subscription.
func (s *server) enqueue(m *message) (answer node.Answer) {
	c, conn := &m.command, m.sub.server
	if m.sub.ended {
		conn = s.store.Conn()
		defer conn.Close()
	}
	answers := make(chan node.Answer, 1)
	r := node.NewRequest(c, time.Hour, func(a node.Answer) { answers <- a })
	conn.Send(r)
	waits := r.Withdraw(nil)
	if r.IsAnswered() { // receive the answer, which the store may send from another goroutine
		answer = <-answers
	}
	if waits {
		value, left, _ := s.store.Get(c.Key)
		ahead := max(slices.Index(s.store.Waiting(c.Key), c.Value), 0)
		answer.Value, answer.Position, answer.Left = value, ahead+1, c.Patience(value, left, ahead)
	}
	s.polls[c.Value] = m
	return answer
}

// announceHoldLocked notifies the first waiter if a swap with Hold finds its own value, as
// announce.lua does.
func (s *server) announceHoldLocked(c *node.Command) {
	if c.Op != node.OpSwap || c.Hold <= 0 {
		return
	}
	value, _, _ := s.store.Get(c.Key)
	if waiting := s.store.Waiting(c.Key); value == c.Value && len(waiting) > 0 {
		s.notifyLocked(waiting[0], c.Hold)
	}
}

// notifyLocked sends a notification to the waiter with this value. If hold is zero, the
// notification is a grant. Otherwise it announces how long the current holder expects to hold the
// lock.
func (s *server) notifyLocked(value string, hold time.Duration) {
	poll := s.polls[value]
	if poll == nil || poll.sub.ended {
		return
	}
	m := &message{
		link: poll.link, command: poll.command, conn: poll.sub.connection, sub: poll.sub, isNotification: true,
		dice: poll.dice.ForText("turn"), answer: poll.link.withUptimeLocked(node.Answer{Vote: node.VoteYes}),
	}
	if hold > 0 {
		m.dice, m.hold = m.dice.For(uint64(hold)), hold
	}
	m.fault = m.requestFaultLocked()
	switch m.kind() {
	case proxy.DropRequest, proxy.DropReply:
		s.recordEffectLocked(m.fault.name)
		m.conn.dropsReplies = true
	case proxy.Reset, proxy.EOFAfterApply:
		s.recordEffectLocked(m.fault.name)
		s.sim.events.after(m.diceFor("cut").In(s.sim.Plan.Network.Delay.Ends()), func() { m.link.endSubscription(m.sub, errReset) })
		return
	case proxy.Duplicate, proxy.LateDeliver:
		var later delay
		later.addLocked(m, m.fault)
		again := *m
		s.sim.events.after(later.sum, func() { s.sim.change(again.returnLocked) })
		if m.kind() == proxy.LateDeliver {
			return
		}
	}
	m.returnLocked()
	if m.conn.dropsReplies { // the client's periodic health check detects the dead subscription
		s.sim.events.after(m.diceFor("silence").In(time.Second, 2*time.Second), func() { m.link.endSubscription(m.sub, node.ErrTimeout) })
	}
}

// receiveNotification handles the arrival of a notification. The notification may overtake the
// poll's reply, or arrive after the poll has ended.
func (m *message) receiveNotification() {
	l, value := m.link, m.command.Value
	l.sim.mu.Lock()
	is := func(other *message) bool {
		return other.command.Op == node.OpQueue && other.command.Value == value && !other.request.IsAnswered()
	}
	if m.hold > 0 {
		defer l.sim.mu.Unlock()
		if i := slices.IndexFunc(m.sub.parked, is); i >= 0 {
			m.sub.parked[i].hold = m.hold
			m.sub.parked[i].endWaitLocked(m.hold)
		} else if i := slices.IndexFunc(l.inFlight, is); i >= 0 {
			l.inFlight[i].hold = m.hold
		}
		return
	}
	if i := slices.IndexFunc(l.inFlight, is); i >= 0 {
		l.inFlight[i].grant = m
	}
	var request *node.Request
	if i := slices.IndexFunc(m.sub.parked, is); i >= 0 {
		request = m.sub.parked[i].request
		m.sub.parked = slices.Delete(m.sub.parked, i, i+1)
	}
	l.sim.mu.Unlock()
	if request != nil {
		request.Answer(m.answer)
	}
}

// park handles a VoteQueued reply. The request waits for a notification, unless the grant has
// already arrived or the subscription has ended.
func (m *message) park() {
	l := m.link
	m.request.Park()
	l.sim.mu.Lock()
	answer, over := m.answer, true
	answer.Left = 0
	switch {
	case m.grant != nil:
		answer = m.grant.answer
	case l.sub != m.sub:
		answer.Err = errReset
	default:
		over = false
		m.sub.parked = append(m.sub.parked, m)
		m.endWaitLocked(cmp.Or(m.hold, m.answer.Left))
	}
	l.sim.mu.Unlock()
	if over {
		m.request.Answer(answer)
	}
}

// endWaitLocked answers a parked poll after wait, unless a later call sets another time.
func (m *message) endWaitLocked(wait time.Duration) {
	sim, answer := m.link.sim, m.answer
	answer.Left, answer.Next = 0, m.hold > 0
	m.waits++
	waits := m.waits
	sim.events.after(wait+m.jitter("patience"), func() {
		sim.mu.Lock()
		isLatest := waits == m.waits
		if isLatest {
			m.sub.parked = slices.DeleteFunc(m.sub.parked, func(other *message) bool { return other == m })
			m.isNext = answer.Next && !m.request.IsAnswered()
		}
		sim.mu.Unlock()
		if isLatest {
			m.request.Answer(answer)
		}
	})
}

// endSubscription ends e, if it is still the link's subscription. It answers the parked requests
// with err, because they could miss their notifications.
func (l *link) endSubscription(e *subscription, err error) {
	l.sim.mu.Lock()
	defer l.sim.mu.Unlock()
	if e == nil || l.sub != e {
		return
	}
	l.sub = nil
	for i, m := range e.parked { // 1 ns apart, so that their callers wake in a deterministic order
		l.sim.events.after(time.Duration(i), func() {
			m.request.Answer(node.Answer{Vote: node.VoteQueued, Value: m.answer.Value, Err: err, RunID: m.answer.RunID, Uptime: m.answer.Uptime})
		})
	}
	e.parked = nil
	l.hangUpLocked(e, l.sim.dice.For(uint64(l.number), uint64(l.sim.Log.Now())).ForText("hang up"))
}

// hangUpLocked closes the server's end of a subscription: immediately if the server is down, and
// otherwise when the client's FIN arrives. As in TCP, a FIN that a network fault blocks is
// retransmitted.
func (l *link) hangUpLocked(e *subscription, dice seeded.Dice) {
	m := &message{link: l, conn: e.connection, dice: dice}
	transit, then := dice.In(l.sim.Plan.Network.Delay.Ends()), func() { e.ended = true; _ = e.server.Close() }
	switch met := m.networkLocked(proxy.ToServer); {
	case l.server.down != "":
		then()
		return
	case met.lostTo != nil || met.hold != nil:
		transit, then = 200*time.Millisecond, func() { l.hangUpLocked(e, dice.For(1)) }
	}
	l.sim.events.after(transit, func() { l.sim.change(then) })
}
