package sim

import (
	"io"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
	"github.com/quorumlock/redlock/node"
)

// A message is a request that was sent, and later its reply.
type message struct {
	link           *link
	request        *node.Request
	command        node.Command // copied, because a duplicate may arrive after the request has finished
	dice           seeded.Dice
	conn           *connection
	limit          time.Duration // true time at which the request times out
	answer         node.Answer   // the server's reply
	sub            *subscription // for an OpQueue: the subscription that receives its notifications
	isNotification bool          // the message is a notification for an OpQueue, not a reply
	grant          *message      // for an OpQueue: a grant notification that overtook the reply

	hold   time.Duration // the hold time that the holder announced; set on the notification and the OpQueue
	waits  int           // number of endWaitLocked calls; only the latest timer takes effect
	isNext bool          // the OpQueue's answer had Answer.Next set

	watch    tracking.Watch // the watch that the request may start, or that the report ends
	isReport bool           // the message reports a change to a watched key, and is no reply

	twice bool          // the network duplicates the request
	fault *rule         // the request fault that applies to the message, or nil
	idle  time.Duration // how long the connection was idle before this message

	// Send times and injected delays, used to verify that delay faults took effect.
	sent     time.Duration // true time at which the request was sent
	late     delay         // delay that faults added to the request
	answered time.Duration // true time at which the reply was sent
	slow     delay         // delay that faults added to the reply
}

// sendLocked sends a request. The caller must have called r.Begin.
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
	if !l.sim.refusesTracking {
		m.watch, _ = tracking.WatchOf(r)
	}
	if r.Op == node.OpQueue {
		m.sub = l.subscribeLocked()
	}
	l.inFlight = append(l.inFlight, m)
	now := l.sim.Log.Now()
	m.sent, m.idle, l.conn.latest = now, now-l.conn.latest, now
	// Time out slightly after r.Timeout, so that the client must enforce its own timeout. The
	// jitter also gives each message a distinct deadline.
	m.limit = now + r.Timeout + m.jitter("timeout")
	if !m.conn.timed {
		m.conn.timed = true
		l.sim.events.after(m.limit-now, func() { l.expire(m.conn) })
	}
	m.transmitLocked()
}

// prolonging maps the operations that extend or repair a key to the Text of their events.
var prolonging = map[node.Op]string{node.OpExtend: history.AnExtension, node.OpHeal: history.AHeal}

// prolongs returns the event Text for a command that extends or repairs a key, and "" for other
// commands. Resume checks a ticket with an extension of 1 ms, which does not count.
func (c *Cluster) prolongs(command *node.Command) string {
	if c.Plan.Traffic.Detach > 0 && command.TTL == time.Millisecond {
		return ""
	}
	return prolonging[command.Op]
}

func (l *link) recordProlonging(r *node.Request) {
	if how := l.sim.prolongs(r.Command); how != "" {
		e := history.OfKey(history.Prolongs, l.server.number, l.server.nameOf(r.Key), r.Value, 0)
		e.Text = how
		l.sim.Log.Add(e)
	}
}

// transmitLocked applies the network's random latency, loss and duplication to the request.
func (m *message) transmitLocked() {
	network := &m.link.sim.network
	transit := m.diceFor("there").In(network.Delay.Ends())
	if m.diceFor("delayed").Chance(network.Delayed) {
		transit += m.diceFor("late").In(network.Late.Ends())
	}
	m.twice = m.diceFor("duplicate").Chance(network.Duplicate)
	switch {
	case !m.diceFor("drop").Chance(network.DropRequest):
		m.applyNetworkFaultsLocked(transit)
	case m.twice:
		m.copyLocked(transit)
	}
}

// copyLocked schedules the arrival of a duplicate, later than the request's transit time. A
// duplicate that arrived first would change the reply to the original request.
func (m *message) copyLocked(transit time.Duration) {
	again := transit + m.diceFor("copy").In(m.link.sim.Plan.Network.Late.Ends()) + m.jitter("copy")
	m.link.sim.events.after(again+time.Nanosecond, m.arriveCopy)
}

// applyNetworkFaultsLocked applies the active network faults to the request. transit is its travel
// time without faults. As with TCP, a lost request blocks all later requests on its connection.
func (m *message) applyNetworkFaultsLocked(transit time.Duration) {
	e := m.networkLocked(proxy.ToServer)
	switch {
	case e.lostTo != nil || m.conn.dropsRequests:
		m.conn.dropsRequests = true
	case e.hold != nil:
		e.hold.held = append(e.hold.held, func() { m.applyNetworkFaultsLocked(transit) })
	default:
		m.late, m.fault = e.late, m.requestFaultLocked()
		m.applyRequestFaultLocked(transit)
	}
}

// applyRequestFaultLocked drops, delays or duplicates the request, or resets its connection,
// according to m.fault. It schedules the arrival of a request that is not lost.
func (m *message) applyRequestFaultLocked(transit time.Duration) {
	l := m.link
	switch m.kind() {
	case proxy.DropRequest:
		l.server.recordEffectLocked(m.fault.name)
		m.conn.dropsRequests = true
		return
	case proxy.Reset:
		l.server.recordEffectLocked(m.fault.name)
		l.sim.events.after(transit, func() { l.endConn(m.conn, errReset) })
		return
	case proxy.LateDeliver:
		m.late.addLocked(m, m.fault)
	}
	transit += m.late.sum
	now := l.sim.Log.Now()
	m.conn.toServer = max(now+transit, m.conn.toServer+time.Nanosecond)
	m.conn.arriving = append(m.conn.arriving, m)
	transit = m.conn.toServer - now
	l.sim.events.after(transit, m.conn.arrive)
	if m.twice {
		m.copyLocked(transit)
	}
	if m.kind() == proxy.Duplicate {
		var later delay
		later.addLocked(m, m.fault)
		m.copyLocked(transit + later.sum)
	}
}

// kind returns the kind of the message's request fault, or "" if it has none.
func (m *message) kind() proxy.Kind {
	if m.fault == nil {
		return ""
	}
	return m.fault.Kind
}

// diceFor returns the message's deterministic random source for the given purpose.
func (m *message) diceFor(purpose string) seeded.Dice { return m.dice.ForText(purpose) }

func (m *message) jitter(purpose string) time.Duration {
	return m.diceFor(purpose).For(1).In(jitter.Ends())
}

// arrive delivers the connection's next request to the server.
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

// arriveCopy delivers a duplicate of the request to the server, which sends no reply to it.
func (m *message) arriveCopy() {
	m.link.sim.mu.Lock()
	defer m.link.sim.mu.Unlock()
	if m.kind() == proxy.Duplicate {
		m.link.server.recordEffectLocked(m.fault.name)
	}
	m.arriveLocked(true)
}

// arriveLocked executes the request, or defers it if the server is paused. It reports whether the
// request was lost because the server is down.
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

// executeLocked has the server execute the command, and sends its reply and the reports that it causes.
func (m *message) executeLocked(isCopy bool) {
	l, s := m.link, m.link.server
	s.reportChangesLocked() // a key may have expired just now
	defer s.reportChangesLocked()

	var answer node.Answer
	if m.kind() == proxy.ErrorReply { // the error replaces the execution
		s.recordEffectLocked(m.fault.name)
		answer = node.Answer{Vote: node.VoteError, Err: replyError(m.fault.Reply + " simulated")}
	} else {
		answer = s.execute(m)
	}
	if isCopy {
		return
	}
	m.updateWatchLocked(answer)
	m.answer = l.withUptimeLocked(answer)
	if l.conn != m.conn || m.diceFor("mute").Chance(l.sim.network.DropReply) {
		return
	}
	switch m.kind() {
	case proxy.DropReply:
		s.recordEffectLocked(m.fault.name)
		m.conn.dropsReplies = true
	case proxy.EOFAfterApply: // a truncated reply is simulated as no reply
		s.recordEffectLocked(m.fault.name)
		m.conn.dropsRequests = true
		l.sim.events.after(m.diceFor("back").In(l.sim.Plan.Network.Delay.Ends()), func() { l.endConn(m.conn, io.EOF) })
	default:
		m.returnLocked()
	}
}

// returnLocked sends the reply to the client. A lost reply blocks all later replies on its
// connection.
func (m *message) returnLocked() {
	e := m.networkLocked(proxy.ToClient)
	switch {
	case e.lostTo != nil && m.isReport:
		// No timeout ends the connection for a missing report, so TCP retransmits it after the fault.
		e.lostTo.held = append(e.lostTo.held, m.returnLocked)
		return
	case e.lostTo != nil || m.conn.dropsReplies:
		m.conn.dropsReplies = true
		return
	case e.hold != nil:
		e.hold.held = append(e.hold.held, m.returnLocked)
		return
	}
	now := m.link.sim.Log.Now()
	m.answered, m.slow = now, e.late
	transit := m.diceFor("back").In(m.link.sim.Plan.Network.Delay.Ends()) + m.slow.sum
	m.conn.toClient = max(now+transit, m.conn.toClient+time.Nanosecond)
	m.link.sim.events.after(m.conn.toClient-now, m.reply)
}

// reply delivers the reply, notification or report to the client.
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
	if m.isReport {
		l.sim.mu.Unlock()
		m.watch.Report()
		return
	}

	l.broken = false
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
