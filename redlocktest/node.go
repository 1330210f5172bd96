package redlocktest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
)

// Errors that a real server or its network would cause.
var (
	errRefused = refusedError{}
	errReset   = resetError{}
	errExpire  = errors.New("ERR invalid expire time")
	errNoFence = errors.New("ERR no fence is left")
)

// A refusedError wraps the error of a failed dial, so that clients retry as they do while Redis restarts.
type refusedError struct{}

func (refusedError) Error() string { return "connection refused" }
func (refusedError) Unwrap() error {
	return &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

// A resetError wraps the error of a closed socket, so that clients retry as after a real reset.
type resetError struct{}

func (resetError) Error() string { return "connection reset by peer" }
func (resetError) Unwrap() error { return net.ErrClosed }

// Node is an in-memory [node.Node] that simulates one Redis master. Faults can be injected and
// cleared at any time, even while requests are in flight.
//
// Without faults, a command arrives as soon as it is sent, and is answered before Send returns
// unless it waits in a queue. Commands are executed in arrival order; [Node.DeliverLate] can
// reorder them. A Node runs no background goroutine, and uses timers only for pending requests and
// tracked keys.
//
// Like Redis, a Node tracks the key of a lock that is 250 ms old. If that key is deleted, is
// overwritten or expires early, the holder repairs the node or ends its lock at once. The
// node's report travels like a reply, so [Node.Slow] and [Node.Hang] delay it. Tracking adds
// no command to [Node.Commands], but the holder's reaction does.
//
// A key's expiry is a fixed time on the node's own clock. The key expires early if that clock
// runs fast or is stepped forward, and late if it runs slow or is stepped back. Delays and
// timeouts simulate the network, so they use package time instead of that clock.
//
// A Node also acts as one connection to itself, which Close closes. To share a Node between
// clients, give each client its own connection with [Node.Conn].
type Node struct {
	name  string
	clock clock.Clock
	own   *conn
	ownTracker

	mu sync.Mutex // guards all below

	keys    map[string]entry
	queues  map[string][]*message // waiters by key, in order
	fences  map[counter]int64     // current value of each fencing counter
	sweepAt int                   // key count above which expired keys are swept
	log     journal
	process process

	mode    mode
	conns   []*conn       // the connections that are not closed
	downs   int           // number of Down calls; each one breaks all connections
	changed chan struct{} // closed when mode changes or a connection is closed
	slow    time.Duration // delay of each answer
	drop    int           // answers still to be dropped
	late    int           // commands still to be delivered late
	lateBy  time.Duration // delay of those commands
	failure error         // if not nil, the answer to every command

	open map[*message]struct{} // messages with a pending timer
	held []*message            // messages buffered during a hang, in order

	watches  map[string][]*watch // by key
	unread   []*watch            // reads buffered during a hang
	unsent   []*watch            // reports buffered during a hang
	arrived  []*watch            // reports that have reached their client, but not yet their holder
	accepted map[claim]int       // how many VoteYes answers are on their way to the client
}

// An entry is a key's value and when it expires.
type entry struct {
	value   string
	expires time.Duration // on the node's clock
}

// A counter identifies a fencing counter; see [node.Command].
type counter struct {
	fences string
	stripe uint16
}

const never = time.Duration(math.MaxInt64)

// NewNode returns an empty, healthy node whose keys expire according to c. If c is nil, it uses
// [clock.System].
func NewNode(name string, c clock.Clock) *Node {
	if c == nil {
		c = clock.System()
	}
	n := &Node{
		name:    strings.Clone(name),
		clock:   c,
		keys:    make(map[string]entry),
		queues:  make(map[string][]*message),
		fences:  make(map[counter]int64),
		process: newProcess(c.Now() - initialUptime),
		changed: make(chan struct{}),
		open:    make(map[*message]struct{}),

		watches:  make(map[string][]*watch),
		accepted: make(map[claim]int),
	}
	n.own = newConn(n)
	n.ownTracker = tracking.DelegateTo(n.own)
	return n
}

// Nodes returns count new nodes, named "node-1", "node-2" and so on.
func Nodes(count int) []*Node {
	nodes := make([]*Node, count)
	for i := range nodes {
		nodes[i] = NewNode(fmt.Sprintf("node-%d", i+1), nil)
	}
	return nodes
}

// String returns the node's name.
func (n *Node) String() string { return n.name }

// Connect returns nil if the node is up, and fails immediately if it is down. If the node is
// hung, Connect blocks until the hang ends or ctx is done.
func (n *Node) Connect(ctx context.Context) error { return n.own.Connect(ctx) }

// Ready reports whether the node is up. A hung node is also ready if an earlier call of Ready
// found it up and it has not been down since, because an established connection to a hung server
// looks healthy.
func (n *Node) Ready() bool { return n.own.Ready() }

// Send implements [node.Node].
func (n *Node) Send(r *node.Request) { n.own.Send(r) }

// Close closes the Node's own connection, as a client does when it is closed. The keys and the
// connections returned by Conn are not affected. Further calls do nothing.
//
// Outstanding requests fail with [node.ErrClosed] and VoteUnknown, or VoteQueued if they are
// parked. Later requests get VoteNotSent. Commands that DeliverLate is still delaying are lost,
// but commands that a hung node has buffered are kept.
func (n *Node) Close() error { return n.own.Close() }

// executeLocked executes one command as specified by node.Op. If the command grants the key to
// another waiter, passed is that waiter's message.
func (n *Node) executeLocked(m *message) (answer node.Answer, passed *message) {
	c := &m.command
	if err := n.errorLocked(c); err != nil {
		return node.Answer{Vote: node.VoteError, Err: err}, nil
	}
	now := n.clock.Now()
	if found, ok := n.keys[c.Key]; ok && now >= found.expires {
		delete(n.keys, c.Key)
	}
	if c.Op == node.OpQueue && n.keys[c.Key].value != c.Value {
		n.enqueueLocked(m)
		passed = n.passLocked(c.Key, m, now)
	}
	answer = n.applyLocked(c, now)
	if c.Op == node.OpRelease && c.Pass {
		n.dequeueLocked(c)
		passed = n.passLocked(c.Key, nil, now)
		answer.Passed = passed != nil
	}
	if passed == m {
		passed = nil
	}
	return answer, passed
}

// errorLocked returns the error with which the node rejects c, or nil.
func (n *Node) errorLocked(c *Record) error {
	switch {
	case n.failure != nil:
		return n.failure
	case !c.Op.Known():
		return fmt.Errorf("%w: %v", node.ErrUnsupported, c.Op)
	case (c.Op.Sets() || c.Op == node.OpExtend || c.Op == node.OpMark) && c.TTL < time.Millisecond:
		return errExpire
	case (c.Op == node.OpNumber || c.Op == node.OpRaise) && c.Fences == "":
		return fmt.Errorf("%w: %v without a counter", node.ErrUnsupported, c.Op)
	default:
		return nil
	}
}

// applyLocked applies c to its key and fencing counter. For OpQueue the key always exists,
// because executeLocked has already granted a free key to the first waiter.
func (n *Node) applyLocked(c *Record, now time.Duration) node.Answer {
	found, ok := n.keys[c.Key]
	switch {
	case c.Op == node.OpRaise:
		n.raiseLocked(c)
		return node.Answer{Vote: node.VoteYes}
	case c.Op == node.OpQueue && found.value == c.Value:
		return node.Answer{Vote: node.VoteYes}
	case c.Op == node.OpQueue:
		return node.Answer{Vote: node.VoteQueued, Value: found.value, Position: n.positionLocked(c)}
	case maySet(c, found.value, ok):
		answer := n.numberLocked(c)
		if answer.Vote == node.VoteYes {
			expires := later(now, c.TTL)
			if ok && found.value == c.Value && found.expires != never {
				expires = max(expires, found.expires)
			}
			n.putLocked(c.Key, entry{c.Value, expires}, now)
			answer.Replaced = ok
		}
		return answer
	case !ok:
		return node.Answer{Vote: node.VoteAbsent}
	case c.Op == node.OpLook:
		return node.Answer{Vote: node.VoteForeign, Value: found.value, Left: found.left(now)}
	case c.Op.Sets() || found.value != c.Value:
		return node.Answer{Vote: node.VoteForeign, Value: found.value}
	}
	n.changeLocked(c, found, now)
	return n.numberLocked(c)
}

// maySet reports whether c sets a key that has the value found, or that does not exist.
func maySet(c *Record, found string, exists bool) bool {
	if exists {
		return c.Op == node.OpSwap && found == c.Old
	}
	return c.Op.Sets() && !c.MustExist
}

// numberLocked returns VoteYes, with the next fencing token if c requires one. It returns
// VoteError if the counter is exhausted.
func (n *Node) numberLocked(c *Record) node.Answer {
	if !c.Numbers() {
		return node.Answer{Vote: node.VoteYes}
	}
	of := counter{c.Fences, c.Stripe}
	next := max(n.fences[of]+1, c.Fence)
	if next > node.MaxFence {
		return node.Answer{Vote: node.VoteError, Err: errNoFence}
	}
	n.fences[of] = next
	return node.Answer{Vote: node.VoteYes, Fence: next}
}

// raiseLocked raises the fencing counter of c, if any, to at least c.Fence.
func (n *Node) raiseLocked(c *Record) {
	if of := (counter{c.Fences, c.Stripe}); c.Fences != "" {
		n.fences[of] = max(n.fences[of], c.Fence)
	}
}

// changeLocked applies c to a key that holds c.Value.
func (n *Node) changeLocked(c *Record, found entry, now time.Duration) {
	switch c.Op {
	case node.OpExtend:
		if until := later(now, c.TTL); found.expires == never || until > found.expires {
			found.expires = until
		}
		n.keys[c.Key] = found
		n.raiseLocked(c)
	case node.OpMark:
		n.keys[c.Key] = entry{c.Mark(), later(now, c.TTL)}
	case node.OpRelease:
		delete(n.keys, c.Key)
	}
}

// putLocked sets a key. It occasionally sweeps expired keys, so that keys that are never
// accessed again do not accumulate.
func (n *Node) putLocked(key string, e entry, now time.Duration) {
	n.keys[key] = e
	if len(n.keys) <= n.sweepAt {
		return
	}
	for key, e := range n.keys {
		if now >= e.expires {
			delete(n.keys, key)
		}
	}
	n.sweepAt = 2*len(n.keys) + 1000
}

// later returns now + ttl, or never on overflow.
func later(now, ttl time.Duration) time.Duration {
	if now > never-ttl {
		return never
	}
	return now + ttl
}

// Get returns the value of key and its remaining TTL on the node's clock, or -1 if it has no
// expiry. ok is false if the key does not exist or has expired.
//
// Get never removes an expired key, so a key that is not tracked can reappear if the clock is
// stepped back before a command has removed it.
func (n *Node) Get(key string) (value string, left time.Duration, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.clock.Now()
	e, ok := n.keys[key]
	switch {
	case !ok || now >= e.expires:
		return "", 0, false
	default:
		return e.value, e.left(now), true
	}
}

// left returns the remaining TTL, or -1 if the key has no expiry.
func (e entry) left(now time.Duration) time.Duration {
	if e.expires == never {
		return -1
	}
	return e.expires - now
}

// Set stores value under key unconditionally, as another program might. If ttl is zero or
// negative, the key does not expire. A holder that tracks the key is notified.
func (n *Node) Set(key, value string, ttl time.Duration) {
	defer n.giveReports()
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.clock.Now()
	e := entry{strings.Clone(value), never}
	if ttl > 0 {
		e.expires = later(now, ttl)
	}
	n.putLocked(strings.Clone(key), e, now)
	n.changedLocked(key)
}

// Delete removes key, whatever its value, and reports whether it existed. As on a Redis server,
// the fencing counters form a single key, named by [node.Command.Fences]. A holder that tracks
// the key is notified.
func (n *Node) Delete(key string) (found bool) {
	defer n.giveReports()
	n.mu.Lock()
	defer n.mu.Unlock()
	e, found := n.keys[key]
	found = found && n.clock.Now() < e.expires
	delete(n.keys, key)
	n.changedLocked(key)
	for of := range n.fences {
		if of.fences == key {
			delete(n.fences, of)
			found = true
		}
	}
	return found
}

// Fence returns the current value of a fencing counter, or 0 if it has never been used. See
// [node.Command.Fences].
func (n *Node) Fence(fences string, stripe uint16) int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.fences[counter{fences, stripe}]
}

// Len returns the number of unexpired keys, excluding fencing counters.
func (n *Node) Len() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	now, live := n.clock.Now(), 0
	for _, e := range n.keys {
		if now < e.expires {
			live++
		}
	}
	return live
}
