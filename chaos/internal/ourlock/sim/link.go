package sim

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/disconnect"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
	"github.com/quorumlock/redlock/node"
)

// The errors that connections end with. They have the type of real socket errors, which clients retry.
var (
	errRefused = &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	errReset   = &net.OpError{Op: "read", Err: errors.New("connection reset by peer")}
)

// A link is a client's [node.Node] for one server. It has one connection at a time, which delivers
// messages in order. Requests made while a reply is outstanding are queued and then sent as a
// batch. When a request times out, the link replaces the connection, and messages on the new
// connection may overtake messages on the old one.
type link struct {
	sim    *Cluster
	server *server
	client int
	number int

	disconnects disconnect.Reporter

	// guarded by sim.mu
	closed   bool
	broken   bool // a connection has ended, and the server has not answered on a later one
	uptime   bool // replies report the server's run ID and uptime
	queue    []queued
	inFlight []*message    // requests sent on conn and not yet answered
	conn     *connection   // the current connection
	sub      *subscription // nil before the first OpQueue, and after the subscription ends
	sent     map[sent]int  // number of messages sent so far; seeds each message's delays
}

// sent identifies the messages of one kind about one token.
type sent struct {
	op    node.Op
	value string
}

// A connection keeps messages in order.
type connection struct {
	sim *Cluster

	// guarded by sim.mu
	arriving      []*message    // requests in transit to the server, in order
	toServer      time.Duration // true time of the last scheduled arrival at the server
	toClient      time.Duration // true time of the last scheduled arrival at the client
	timed         bool          // a call of link.expire is scheduled
	latest        time.Duration // true time of the latest request, or of the connection's creation
	dropsRequests bool          // all further requests are lost
	dropsReplies  bool          // all further replies are lost

	watched map[string]*watchedKey // by key; see tracking.go
}

func (c *Cluster) newConnection() *connection {
	return &connection{sim: c, latest: c.Log.Now(), watched: map[string]*watchedKey{}}
}

type queued struct {
	*node.Request
	since time.Duration // true time at which the request was queued
	order seeded.Dice   // orders simultaneous requests; equal for all requests of one token
}

func (l *link) String() string { return l.server.store.String() }

// Connect implements [node.Node]. It takes one random network delay, after any wait for a handshake.
func (l *link) Connect(ctx context.Context) error {
	if err := l.awaitHandshake(ctx); err != nil {
		return err
	}

	dice := l.sim.dice.For(uint64(l.number)).ForText("connect")
	select {
	case <-time.After(max(dice.In(l.sim.Plan.Network.Delay.Ends()), 1)):
	case <-ctx.Done():
		return ctx.Err()
	}
	l.sim.mu.Lock()
	defer l.sim.mu.Unlock()
	switch {
	case l.closed:
		return redlock.ErrClosed
	case l.server.down != "":
		return errRefused
	default:
		return nil
	}
}

// awaitHandshake waits while the link needs a new connection, and a fault would leave its handshake
// unanswered. As with Redis, the caller proceeds as soon as that fault ends.
func (l *link) awaitHandshake(ctx context.Context) error {
	for {
		l.sim.mu.Lock()
		hangs := l.broken && !l.closed && l.server.ignoresHandshakeLocked(l.client)
		faultEnded := l.server.faultEnded
		l.sim.mu.Unlock()
		if !hangs {
			return nil
		}

		select {
		case <-faultEnded:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Ready implements [node.Node].
func (l *link) Ready() bool {
	l.sim.mu.Lock()
	defer l.sim.mu.Unlock()
	return !l.closed && l.server.down == ""
}

// ReportUptime implements [node.UptimeReporter].
func (l *link) ReportUptime() { l.sim.change(func() { l.uptime = true }) }

// Close implements [node.Node].
func (l *link) Close() error {
	l.sim.change(func() { l.closed = true })
	l.breakWith(redlock.ErrClosed)
	return nil
}

// Send implements [node.Node].
func (l *link) Send(r *node.Request) {
	l.disconnects.Observe(r)
	l.sim.mu.Lock()
	refused := error(nil)
	switch {
	case l.closed:
		refused = redlock.ErrClosed
	case l.server.down != "":
		refused = errRefused
		l.server.recordEffectLocked(l.server.down)
	default:
		l.queueLocked(r)
	}
	l.sim.mu.Unlock()
	if refused != nil && r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteNotSent, Err: refused})
	}
}

func (l *link) queueLocked(r *node.Request) {
	l.queue = append(l.queue, queued{r, l.sim.Log.Now(), l.sim.dice.ForText(r.Value)})
	l.flushLocked()
}

// flushLocked schedules the sending of the queue, unless a reply is outstanding. All of the
// client's queues are sent together after a tiny delay. This lets sendQueueLocked sort requests
// that goroutines queued at the same instant into a deterministic order.
func (l *link) flushLocked() {
	c := l.sim
	if c.flushPending[l.client-1] || len(l.inFlight) > 0 || len(l.queue) == 0 {
		return
	}
	c.flushPending[l.client-1] = true
	moment := c.dice.For(uint64(l.client), uint64(c.Log.Now())).In(jitter.Ends())
	c.events.after(moment, func() { c.sendQueues(l.client) })
}

// sendQueues sends the queued requests of each of the client's links that awaits no reply.
func (c *Cluster) sendQueues(client int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flushPending[client-1] = false
	for _, l := range c.links {
		if l.client == client && len(l.inFlight) == 0 {
			l.sendQueueLocked()
		}
	}
}

func (l *link) sendQueueLocked() {
	queue := l.queue
	l.queue = nil
	slices.SortStableFunc(queue, func(a, b queued) int {
		return cmp.Or(cmp.Compare(a.since, b.since), cmp.Compare(a.order, b.order))
	})
	for _, w := range queue {
		if w.Begin() {
			l.sendLocked(w.Request)
		}
	}
}

// breakWith replaces the connection and fails its requests with err. In-flight requests get
// VoteUnknown, and queued requests get VoteNotSent.
func (l *link) breakWith(err error) {
	l.sim.mu.Lock()
	inFlight, queue := l.inFlight, l.queue
	l.inFlight, l.queue = nil, nil
	l.conn, l.broken = l.sim.newConnection(), true
	closed := l.closed
	sub, gone := l.sub, closed || l.server.down != ""
	l.sim.mu.Unlock()
	if gone {
		l.endSubscription(sub, err)
	}
	if !closed { // like the real transport, which reports a timeout too, but not its own Close
		l.disconnects.Report(disconnect.AllKeys)
	}
	for i, m := range inFlight { // 1 ns apart, so that their callers wake in a deterministic order
		l.sim.events.after(time.Duration(i), func() {
			m.request.Answer(node.Answer{Vote: node.VoteUnknown, Err: err})
		})
	}
	for _, w := range queue {
		if w.Begin() {
			w.Answer(node.Answer{Vote: node.VoteNotSent, Err: err})
		}
	}
}

// endConn breaks conn, if it is still the current connection, and sends the queued requests on the
// next connection.
func (l *link) endConn(conn *connection, err error) {
	l.sim.mu.Lock()
	if l.conn != conn {
		l.sim.mu.Unlock()
		return
	}
	queue := l.queue
	l.queue = nil
	l.sim.mu.Unlock()
	l.breakWith(err)
	for _, w := range queue {
		if _, isRead := w.To.(trackingRead); !isRead { // a read belongs to its connection
			l.Send(w.Request)
		}
	}
}

// expire breaks conn if a request has timed out. Otherwise it reschedules itself for the next
// deadline.
func (l *link) expire(conn *connection) {
	l.sim.mu.Lock()
	now, next := l.sim.Log.Now(), time.Duration(math.MaxInt64)
	for _, m := range l.inFlight {
		next = min(next, m.limit)
	}
	overdue := len(l.inFlight) > 0 && next <= now
	switch {
	case l.conn != conn || overdue:
	case len(l.inFlight) == 0:
		conn.timed = false
	default:
		l.sim.events.after(next-now, func() { l.expire(conn) })
	}
	l.sim.mu.Unlock()
	if overdue {
		l.endConn(conn, node.ErrTimeout)
	}
}
