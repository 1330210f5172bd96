//go:build go1.25

package embedded

import (
	"maps"
	"slices"
	"time"
)

// A Change is a string in database 0 that was set, got another TTL, or was deleted. That it
// expires is no change.
type Change struct {
	Key, Value string
	Left       time.Duration // on the node's clock; 0: it is gone; negative: it stays forever
	Command    []string      // what did it; nil if no command did
}

// forever is the TTL of keys without one.
const forever time.Duration = -1

// A kept string is one that the watcher knows of.
type keyState struct {
	value string
	end   time.Duration // on the node's clock; forever: none
}

// Watch calls f for every change from now on. f must not use the node.
func (n *Node) Watch(f func(Change)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watch, n.watched = f, map[string]keyState{}
}

// Review has the watcher told again of every string that it knows of: when each expires is
// another time after the node's clock was changed.
func (n *Node) Review() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tickLocked()
	for _, key := range slices.Sorted(maps.Keys(n.watched)) {
		known := n.watched[key]
		now, ok := n.stateLocked(key)
		if !ok {
			delete(n.watched, key)
			n.watch(Change{Key: key, Value: known.value})
			continue
		}
		n.watched[key] = now
		n.watch(Change{Key: key, Value: now.value, Left: now.left(n.last)})
	}
}

// notifyWatcherLocked tells the watcher what the command changed.
func (n *Node) notifyWatcherLocked(command []string) {
	if n.watch == nil {
		return
	}
	for key, known := range n.watched {
		if _, ok := n.stateLocked(key); ok {
			continue
		}
		delete(n.watched, key)
		if known.end == forever || known.end > n.last {
			n.watch(Change{Key: key, Value: known.value, Command: command})
		}
	}
	for _, key := range n.redis.DB(0).Keys() {
		if now, ok := n.stateLocked(key); ok && now != n.watched[key] {
			n.watched[key] = now
			n.watch(Change{Key: key, Value: now.value, Left: now.left(n.last), Command: command})
		}
	}
}

func (n *Node) stateLocked(key string) (keyState, bool) {
	db := n.redis.DB(0)
	value, err := db.Get(key)
	if err != nil {
		return keyState{}, false
	}
	if ttl := db.TTL(key); ttl > 0 {
		return keyState{value, n.last + ttl}, true
	}
	return keyState{value, forever}, true
}

func (k keyState) left(now time.Duration) time.Duration {
	if k.end == forever {
		return forever
	}
	return k.end - now
}
