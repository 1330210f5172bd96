package embedded

import (
	"maps"
	"slices"
	"time"
)

// A Change reports that a string key in database 0 was set, given a new TTL, or deleted. Normal
// expiry is not reported.
type Change struct {
	Key, Value string
	Left       time.Duration // the TTL on the node's clock; 0 if deleted, negative for no expiry
	Command    []string      // the command that caused the change; nil if reported by Review
}

// forever represents the TTL of a key without an expiry.
const forever time.Duration = -1

// A keyState is the value and expiry of a string key.
type keyState struct {
	value string
	end   time.Duration // the expiry on the node's clock, or forever
}

// Watch calls f for every change from now on. f must not use the node.
func (n *Node) Watch(f func(Change)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watch, n.watched = f, map[string]keyState{}
}

// Review reports every watched key to the Watch callback again, with its current TTL or as deleted.
// Call it after changing the node's clock, which changes when keys expire.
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

// notifyWatcherLocked reports the changes that the command made to the Watch callback.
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
