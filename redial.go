package redlock

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/retry"
)

// This file connects the client's holders and waiters to its retry.Redialer. Both must find out when a
// node is back: a holder to confirm its lock, and a waiter to count its grace.

// onDisconnected is called when a connection to node i has ended.
func (c *Client) onDisconnected(i int, served func(key string) bool) {
	for _, l := range c.held() {
		if served(l.key.Path()) {
			l.key.Disconnected(i)
			c.redialer.Watch(i, l.key.Probe(), retry.Disconnected)
		}
	}

	// A waiter polls only its queue node, but its grace depends on all nodes; see retry.Loop.GraceLeft.
	c.mu.Lock()
	awaited := slices.Collect(maps.Keys(c.awaited))
	if len(awaited) == 0 {
		c.unwatched.Or(uint64(nodeset.Bit(i)))
	}
	c.mu.Unlock()

	// A fixed order keeps seeded simulations reproducible; see Client.held.
	slices.SortFunc(awaited, func(a, b lockkey.Probe) int { return strings.Compare(a.Key, b.Key) })
	for _, probe := range awaited {
		if served(probe.Key) {
			c.redialer.Watch(i, probe, retry.Disconnected)
		}
	}
}

// onBlocked is called before a waiter polls or sleeps. It watches the nodes that are away, and those whose
// connections ended before the client had a waiter.
func (c *Client) onBlocked(probe lockkey.Probe) {
	var missing nodeset.Mask
	for i, m := range c.nodes.Members {
		if m.IsAway(probe.Key) {
			missing |= nodeset.Bit(i)
		}
	}
	if missing.Len() > c.nodes.Spare() { // without a quorum, the callers' own attempts ask the nodes
		missing = 0
	}

	missing |= nodeset.Mask(c.unwatched.Swap(0))
	for i := range missing.Indexes {
		c.redialer.Watch(i, probe, retry.Disconnected)
	}
}

// onAnswered is called when node i answers again.
func (c *Client) onAnswered(i int, recovered bool) {
	for _, l := range c.held() {
		if !l.key.Doubted().Has(i) {
			continue
		}
		if recovered {
			l.restartRepairs()
		}
		l.startRepair()
	}
}

// addWaiter records that a call may wait for probe's key, until it calls removeWaiter.
func (c *Client) addWaiter(probe lockkey.Probe) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awaited[probe]++
}

func (c *Client) removeWaiter(probe lockkey.Probe) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awaited[probe]--
	if c.awaited[probe] == 0 {
		delete(c.awaited, probe)
	}
}

// needsNodes reports whether the client holds a lock, or waits for one.
func (c *Client) needsNodes() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.nodes.Activity.IsClosed() && (len(c.locks) > 0 || len(c.awaited) > 0)
}
