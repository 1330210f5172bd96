package sim

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/testbed/chance"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
	"github.com/quorumlock/redlock/node"
)

// A message is a request that was sent, and later its reply.
type message struct {
	link           *link
	request        *node.Request
	command        node.Command // a copy: the request is over before the last copy arrives
	dice           chance.Dice
	conn           *connection
	limit          time.Duration // true time at which the answer is overdue
	answer         node.Answer   // on its way back
	sub            *subscription // of an OpQueue: on which the server tells its turn
	isNotification bool          // not a reply, but a notification for an OpQueue
	grant          *message      // of an OpQueue: its turn, if that came before its reply

	hold   time.Duration // of an announcement, and of the OpQueue that it has reached
	waits  int           // counts the calls of endWaitLocked
	isNext bool          // the OpQueue was answered with Next

	twice bool          // the network duplicates it
	fault *rule         // the fault of requests that acts on it; nil: none
	idle  time.Duration // of its connection, before it

	// When it was on its way, to see whether faults that make it later do so.
	sent     time.Duration // true time
	late     delay         // of the request
	answered time.Duration // true time
	slow     delay         // of the reply
}

// sendLocked sends a request that has begun.
func (l *link) sendLocked(r *node.Request) {
	kind := sent{r.Op, r.Value}
	l.sent[kind]++
	l.recordProlonging(r)
	l.trackEarlyLocked(r)
	m := &message{
		link: l, request: r, conn: l.conn,
		command: *r.Command,
		dice:    l.sim.dice.For(uint64(l.client), uint64(l.server.number), uint64(r.Op), uint64(l.sent[kind])).ForText(r.Value),
	}
	if r.Op == node.OpQueue {
		m.sub = l.subscribeLocked()
	}
	l.inFlight = append(l.inFlight, m)
	now := l.sim.Log.Now()
	m.sent, m.idle, l.conn.latest = now, now-l.conn.latest, now
	// A little later than the client's own timeout, which the client has to keep,
	// and each at a time of its own.
	m.limit = now + r.Timeout + m.jitter("timeout")
	if !m.conn.timed {
		m.conn.timed = true
		l.sim.events.after(m.limit-now, func() { l.expire(m.conn) })
	}
	m.transmitLocked()
}

// prolonging says how requests make a key last longer.
var prolonging = map[node.Op]string{node.OpExtend: history.AnExtension, node.OpHeal: history.AHeal}

// prolongs returns how the command makes a key last longer, or "" if it does not. Resume checks
// a ticket with an extension of 1 ms, which does not count.
func (c *Cluster) prolongs(command *node.Command) string {
	if c.Plan.Traffic.Detach > 0 && command.TTL == time.Millisecond {
		return ""
	}
	return prolonging[command.Op]
}

// recordProlonging records requests that make a key last longer.
func (l *link) recordProlonging(r *node.Request) {
	if how := l.sim.prolongs(r.Command); how != "" {
		e := history.OfKey(history.Prolongs, l.server.number, l.server.nameOf(r.Key), r.Value, 0)
		e.Text = how
		l.sim.Log.Add(e)
	}
}

// transmitLocked draws what the network by itself does to the message on its way to the server.
func (m *message) transmitLocked() {
	network := &m.link.sim.network
	way := m.diceFor("there").In(network.Delay.Ends())
	if m.diceFor("delayed").Chance(network.Delayed) {
		way += m.diceFor("late").In(network.Late.Ends())
	}
	m.twice = m.diceFor("duplicate").Chance(network.Duplicate)
	switch {
	case !m.diceFor("drop").Chance(network.DropRequest):
		m.applyNetworkFaultsLocked(way)
	case m.twice:
		m.copyLocked(way)
	}
}

// copyLocked has a copy of the request arrive, later than after way. It never comes before the
// request itself, or the reply would tell of what the copy did.
func (m *message) copyLocked(way time.Duration) {
	again := way + m.diceFor("copy").In(m.link.sim.Plan.Network.Late.Ends()) + m.jitter("copy")
	m.link.sim.events.after(again+time.Nanosecond, m.arriveCopy)
}

// applyNetworkFaultsLocked does what faults do to the message on its way to the server, which takes as long as
// way without them. TCP delivers nothing after a gap: what follows a lost request is lost as well.
func (m *message) applyNetworkFaultsLocked(way time.Duration) {
	e := m.networkLocked(proxy.ToServer)
	switch {
	case e.lost || m.conn.dropsRequests:
		m.conn.dropsRequests = true
	case e.hold != nil:
		e.hold.held = append(e.hold.held, func() { m.applyNetworkFaultsLocked(way) })
	default:
		m.late, m.fault = e.late, m.requestFaultLocked()
		m.applyRequestFaultLocked(way)
	}
}

// applyRequestFaultLocked does to the request what its fate says, as far as that happens before its arrival.
func (m *message) applyRequestFaultLocked(way time.Duration) {
	l := m.link
	switch m.kind() {
	case proxy.DropRequest:
		l.server.recordEffectLocked(m.fault.name)
		m.conn.dropsRequests = true
		return
	case proxy.Reset:
		l.server.recordEffectLocked(m.fault.name)
		l.sim.events.after(way, func() { l.endConn(m.conn, errReset) })
		return
	case proxy.LateDeliver:
		m.late.addLocked(m, m.fault)
	}
	way += m.late.sum
	now := l.sim.Log.Now()
	m.conn.toServer = max(now+way, m.conn.toServer+time.Nanosecond)
	m.conn.arriving = append(m.conn.arriving, m)
	way = m.conn.toServer - now
	l.sim.events.after(way, m.conn.arrive)
	if m.twice {
		m.copyLocked(way)
	}
	if m.kind() == proxy.Duplicate {
		var later delay
		later.addLocked(m, m.fault)
		m.copyLocked(way + later.sum)
	}
}

// kind returns what the fault of requests that acts on the message does; "" if none does.
func (m *message) kind() proxy.Kind {
	if m.fault == nil {
		return ""
	}
	return m.fault.Kind
}

// diceFor returns the message's dice for one purpose.
func (m *message) diceFor(purpose string) chance.Dice { return m.dice.ForText(purpose) }

func (m *message) jitter(purpose string) time.Duration {
	return m.diceFor(purpose).For(1).In(jitter.Ends())
}

// arrive is the arrival of the connection's next request at the server.
func (c *connection) arrive() {
	c.sim.mu.Lock()
	m := c.arriving[0]
	c.arriving = c.arriving[1:]
	m.late.recordEffectLocked(m.link.server, c.sim.Log.Now()-m.sent)
	lost := m.arriveLocked(false)
	c.sim.mu.Unlock()
	if lost {
		m.link.endConn(c, errReset)
	}
}

// arriveCopy is the arrival of a copy, which gets no reply.
func (m *message) arriveCopy() {
	m.link.sim.mu.Lock()
	defer m.link.sim.mu.Unlock()
	if m.kind() == proxy.Duplicate {
		m.link.server.recordEffectLocked(m.fault.name)
	}
	m.arriveLocked(true)
}

// arriveLocked reports whether the request was lost because the server is down.
func (m *message) arriveLocked(isCopy bool) (lost bool) {
	s := m.link.server
	switch {
	case s.down != "":
		s.recordEffectLocked(s.down)
		return true
	case s.paused:
		s.recordEffectLocked(plan.Pause)
		s.held = append(s.held, func() { m.executeLocked(isCopy) })
	default:
		m.executeLocked(isCopy)
	}
	return false
}

// executeLocked has the server execute the command, and sends its reply.
func (m *message) executeLocked(isCopy bool) {
	l, s := m.link, m.link.server
	var answer node.Answer
	if m.kind() == proxy.ErrorReply { // instead
		s.recordEffectLocked(m.fault.name)
		answer = node.Answer{Vote: node.VoteError, Err: errors.New(m.fault.Reply + " simulated")}
	} else {
		answer = s.execute(m)
	}
	if isCopy {
		return
	}
	m.answer = l.withUptimeLocked(answer)
	if l.conn != m.conn || m.diceFor("mute").Chance(l.sim.network.DropReply) {
		return
	}
	switch m.kind() {
	case proxy.DropReply:
		s.recordEffectLocked(m.fault.name)
		m.conn.dropsReplies = true
	case proxy.EOFAfterApply: // whether a part of the reply comes before makes no difference here
		s.recordEffectLocked(m.fault.name)
		m.conn.dropsRequests = true
		l.sim.events.after(m.diceFor("back").In(l.sim.Plan.Network.Delay.Ends()), func() { l.endConn(m.conn, io.EOF) })
	default:
		m.returnLocked()
	}
}

// returnLocked sends the reply. After a lost one no other arrives on its connection.
func (m *message) returnLocked() {
	e := m.networkLocked(proxy.ToClient)
	switch {
	case e.lost || m.conn.dropsReplies:
		m.conn.dropsReplies = true
		return
	case e.hold != nil:
		e.hold.held = append(e.hold.held, m.returnLocked)
		return
	}
	now := m.link.sim.Log.Now()
	m.answered, m.slow = now, e.late
	way := m.diceFor("back").In(m.link.sim.Plan.Network.Delay.Ends()) + m.slow.sum
	m.conn.toClient = max(now+way, m.conn.toClient+time.Nanosecond)
	m.link.sim.events.after(m.conn.toClient-now, m.reply)
}

// reply is the reply's arrival at the client.
func (m *message) reply() {
	l := m.link
	l.sim.mu.Lock()
	m.slow.recordEffectLocked(l.server, l.sim.Log.Now()-m.answered)
	if l.conn != m.conn {
		l.sim.mu.Unlock()
		if m.isNotification {
			m.receiveNotification()
		}
		return
	}
	if i := slices.Index(l.inFlight, m); i >= 0 {
		l.inFlight = append(l.inFlight[:i:i], l.inFlight[i+1:]...)
	}
	l.flushLocked()
	l.sim.mu.Unlock()
	if m.answer.Vote == node.VoteQueued {
		m.park()
		return
	}
	m.request.Answer(m.answer)
}
