package embedded

import (
	"bufio"
	"io"
	"time"

	"github.com/alicebob/miniredis/v2/server"
)

// tickLocked advances miniredis to the node's current time. It runs only before a command or an
// inspection, so a key expires exactly at the end of its TTL (Redis keeps it up to 1 ms longer) and
// never during a script.
//
// Each call visits all keys. miniredis's ClockTTL does too, but it follows the wall clock, advances
// during scripts, and does not lengthen TTLs when the clock steps back.
func (n *Node) tickLocked() {
	now := n.clock.Now()
	if now == n.last {
		return
	}
	n.redis.FastForward(now - n.last)
	n.redis.SetTime(n.origin.Add(now)) // for TIME and PEXPIREAT
	n.last = now
}

// doLocked executes an internal command and discards the reply.
func (n *Node) doLocked(command ...string) {
	n.redis.Server().Dispatch(server.NewPeer(bufio.NewWriter(io.Discard)), command)
}

// Get returns the string stored under key in database 0, and whether it exists. Like PTTL and Keys,
// it works while the node is down or hung.
func (n *Node) Get(key string) (string, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tickLocked()
	value, err := n.redis.DB(0).Get(key)
	return value, err == nil
}

// PTTL returns the remaining TTL of key in database 0, or zero if it has no expiry, and whether the
// key exists.
func (n *Node) PTTL(key string) (time.Duration, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tickLocked()
	db := n.redis.DB(0)
	return db.TTL(key), db.Exists(key)
}

// Keys returns the keys in database 0, sorted.
func (n *Node) Keys() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tickLocked()
	return n.redis.DB(0).Keys()
}

// Len returns how many keys database 0 has.
func (n *Node) Len() int { return len(n.Keys()) }
