package redlocktest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
)

// Errors that a real server or its network would cause.
var (
	errRefused = errors.New("connection refused")
	errReset   = errors.New("connection reset by peer")
	errExpire  = errors.New("ERR invalid expire time")
	errNoFence = errors.New("ERR no fence is left")
)

// Node is a [node.Node] that keeps its keys in memory, like one Redis master
// without a network between. Its faults can be switched at any time, also while
// requests are under way.
//
// A key expires at a time on the node's own clock that is fixed when the key is
// set: a clock that is stepped or runs fast ends it early, one that is slow or
// set back late. Delays and timeouts are the network's, and follow real time.
//
// A command arrives in the moment in which it is sent. Commands that arrive are
// carried out in that order, except where DeliverLate says otherwise. While
// nothing delays a node it answers before Send returns. A node has no
// goroutine; it has a timer only for a request that waits.
//
// The Node itself is one connection, closed by Close. The nodes of several
// clients of one lock are several connections to the same Node: see
// [Node.Conn].
type Node struct {
	name  string
	clock clock.Clock
	own   *conn

	mu sync.Mutex // guards all below

	keys    map[string]entry
	queues  map[string][]*message // by key: those whose values wait for it, in order
	fences  map[counter]int64     // what each has reached
	sweepAt int                   // how many keys make looking for expired ones worth it
	log     journal

	mode    mode
	downs   int           // how often it went down, which ends connections
	changed chan struct{} // closed when mode changes or a connection is closed
	slow    time.Duration // by how much answers are late
	drop    int           // answers still to be dropped
	late    int           // commands still to be delivered late
	lateBy  time.Duration // by how much
	failure error         // the answer to every command; nil: none

	open map[*message]struct{} // those that a timer is set for
	held []*message            // arrived while the node hangs, in order
}

// An entry is a key's value and when it expires.
type entry struct {
	value   string
	expires time.Duration // on the node's clock
}

// A counter is one of those that fences come from: see [node.Command].
type counter struct {
	fences string
	stripe uint16
}

const never = time.Duration(math.MaxInt64)

// NewNode returns an empty node that is up. Its keys expire on c; nil stands for
// [clock.System].
func NewNode(name string, c clock.Clock) *Node {
	if c == nil {
		c = clock.System()
	}
	n := &Node{
		name:    name,
		clock:   c,
		keys:    make(map[string]entry),
		queues:  make(map[string][]*message),
		fences:  make(map[counter]int64),
		changed: make(chan struct{}),
		open:    make(map[*message]struct{}),
	}
	n.own = newConn(n)
	return n
}

// Nodes returns count new nodes, "node-1" and so on.
func Nodes(count int) []*Node {
	nodes := make([]*Node, count)
	for i := range nodes {
		nodes[i] = NewNode(fmt.Sprintf("node-%d", i+1), nil)
	}
	return nodes
}

// String returns the name.
func (n *Node) String() string { return n.name }

// Connect returns nil if the node is up, at once an error if it is down, and
// waits for the end of ctx or of the silence if it hangs.
func (n *Node) Connect(ctx context.Context) error { return n.own.Connect(ctx) }

// Ready reports whether the node is up, or hangs and was asked before: a connection
// to a server that hangs looks like any other.
func (n *Node) Ready() bool { return n.own.Ready() }

// Send implements [node.Node].
func (n *Node) Send(r *node.Request) { n.own.Send(r) }

// Close closes the connection that the Node is, as a client does when it is
// closed. Requests that wait for their answer get VoteUnknown and ErrClosed, those that
// are parked VoteQueued, those that are sent later VoteNotSent. What DeliverLate holds back of them is lost,
// what a hung node has accepted is not. The keys, and connections made by Conn,
// stay. A second Close does nothing.
func (n *Node) Close() error { return n.own.Close() }

// executeLocked carries out one command, as node.Op says. passed is the message whose
// value got the key by it, if it is another's.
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

// errorLocked returns the error that is the answer to a command, or nil.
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

// applyLocked does to a key what the command says, and to its counter. The key of an
// OpQueue is there: it was given to the next.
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
	case c.Op.Sets() && (!ok || c.Op == node.OpSwap && found.value == c.Old):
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

// numberLocked returns a yes, with the next number if c asks for one.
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

// raiseLocked raises the counter that c names, if it names one.
func (n *Node) raiseLocked(c *Record) {
	if of := (counter{c.Fences, c.Stripe}); c.Fences != "" {
		n.fences[of] = max(n.fences[of], c.Fence)
	}
}

// changeLocked carries out a command on a key that holds its value.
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

// putLocked sets a key. It also throws out the expired ones now and then, so
// that keys that nobody asks for again do not pile up.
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

// later returns the time ttl after now, or never if that is too far.
func later(now, ttl time.Duration) time.Duration {
	if now > never-ttl {
		return never
	}
	return now + ttl
}

// Get returns the value of a key that is there, and how long it is still going
// to be on the node's clock, -1 if it does not expire. Looking changes nothing,
// whatever the clock says: only a command removes an expired key for good, so
// one that nobody asked for is back when the clock is set back.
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

// left returns how long the key is still going to be; -1: forever.
func (e entry) left(now time.Duration) time.Duration {
	if e.expires == never {
		return -1
	}
	return e.expires - now
}

// Set puts a value under a key, whatever was there, as another program might.
// With a ttl of zero or less it does not expire.
func (n *Node) Set(key, value string, ttl time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.clock.Now()
	e := entry{value, never}
	if ttl > 0 {
		e.expires = later(now, ttl)
	}
	n.putLocked(key, e, now)
}

// Delete removes a key, whatever its value, and reports whether it was there. The
// counters of fences are one key, as on a server: it has the name that [node.Command]
// has in Fences.
func (n *Node) Delete(key string) (found bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	e, found := n.keys[key]
	found = found && n.clock.Now() < e.expires
	delete(n.keys, key)
	for of := range n.fences {
		if of.fences == key {
			delete(n.fences, of)
			found = true
		}
	}
	return found
}

// Fence returns the number that a counter of the node has reached, 0 if it has given
// none. See [node.Command].
func (n *Node) Fence(fences string, stripe uint16) int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.fences[counter{fences, stripe}]
}

// Len returns how many keys are there, without the counters of fences.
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
