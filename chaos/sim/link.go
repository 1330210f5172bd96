package sim

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/chance"
	"github.com/quorumlock/redlock/node"
)

// The errors that connections end with.
var (
	errRefused = errors.New("connection refused")
	errReset   = errors.New("connection reset by peer")
)

// A link is a client's [node.Node]: its connections to one server, one after the
// other. In this model, requests that are made while an answer is
// outstanding are queued and then sent together, and messages arrive in the order
// in which they were sent. After a request that was not answered in time the
// connection is given up; messages on the next one may overtake those on the old.
type link struct {
	sim    *Cluster
	server *server
	client int
	number int

	// guarded by sim.mu
	closed   bool
	uptime   bool // replies report the server's run ID and uptime
	queue    []queued
	inFlight []*message    // sent on conn and not answered
	conn     *connection   // the current one
	sub      *subscription // nil until the link is to queue for a key, and after its end
	sent     map[sent]int  // how often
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
	arriving      []*message    // on their way to the server, in order
	toServer      time.Duration // true time of the latest arrival there
	toClient      time.Duration // true time of the latest arrival here
	timed         bool          // expire is in the event queue
	latest        time.Duration // true time of the latest request, or of its beginning
	dropsRequests bool          // requests are lost
	dropsReplies  bool          // replies are lost
}

func (c *Cluster) newConnection() *connection { return &connection{sim: c, latest: c.Log.Now()} }

// A queued request has not been sent yet.
type queued struct {
	*node.Request
	since time.Duration // true time
	order chance.Dice   // among requests of the same instant; those of one token stay in their order
}

func (l *link) String() string { return l.server.store.String() }

// Connect implements [node.Node]. It takes a round trip.
func (l *link) Connect(ctx context.Context) error {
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
	l.sim.mu.Lock()
	refused := error(nil)
	switch {
	case l.closed:
		refused = redlock.ErrClosed
	case l.server.down != "":
		refused = errRefused
		l.server.recordEffectLocked(l.server.down)
	default:
		l.queue = append(l.queue, queued{r, l.sim.Log.Now(), l.sim.dice.ForText(r.Value)})
		l.flushLocked()
	}
	l.sim.mu.Unlock()
	if refused != nil && r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteNotSent, Err: refused})
	}
}

// flushLocked sends the queue, unless an answer is outstanding. It does so a
// moment later and together with the client's other queues: what several
// goroutines send at the same instant is queued in any order, and must be sent in
// the same order in every run.
func (l *link) flushLocked() {
	c := l.sim
	if c.flushPending[l.client-1] || len(l.inFlight) > 0 || len(l.queue) == 0 {
		return
	}
	c.flushPending[l.client-1] = true
	moment := c.dice.For(uint64(l.client), uint64(c.Log.Now())).In(jitter.Ends())
	c.events.after(moment, func() { c.sendQueues(l.client) })
}

// sendQueues sends what is queued on the client's links.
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

// breakWith gives the connection up. The result of what was sent is unknown; what
// is queued was not sent.
func (l *link) breakWith(err error) {
	l.sim.mu.Lock()
	inFlight, queue := l.inFlight, l.queue
	l.inFlight, l.queue = nil, nil
	l.conn = l.sim.newConnection()
	sub, gone := l.sub, l.closed || l.server.down != ""
	l.sim.mu.Unlock()
	if gone {
		l.endSubscription(sub, err)
	}
	for i, m := range inFlight { // a nanosecond apart: they belong to several callers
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

// endConn gives up conn, if it is still the current connection, and sends what is
// queued on the next one.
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
		l.Send(w.Request)
	}
}

// expire gives conn up if an answer is overdue.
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
