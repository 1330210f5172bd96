package main

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/peers/internal/peer"
	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
)

// libraries returns the drivers to compare in a scenario.
func libraries(s harness.Scenario) map[string]driver.Driver {
	const defaultTTL = 2 * time.Second // for a scenario that sets no TTL
	drivers := map[string]driver.Driver{
		"redlock": harness.Redlock(nil),
		"redsync": peer.Redsync(withDeadlines),
		// With the defaults, a release or an extension waits 5 s for a node that does not answer.
		"redsync, tuned": peer.Redsync(withShortTimeouts, redsync.WithFailFast(true)),
		// redislock does not retry by default. This is the shortest interval in its examples.
		"redislock": peer.Redislock(withDeadlines, redislock.LinearBackoff(100*time.Millisecond)),
	}
	if s.Nodes != 1 { // the guard needs a second node
		drivers["redlock, loss guard"] = harness.Redlock(&redlock.Options{LossGuard: cmp.Or(s.TTL, defaultTTL)})
	}
	if requiresGrants(s) {
		// Without deadlines, every call waits for a hung node until go-redis's own timeouts end it.
		drivers["redsync, no deadlines"] = peer.Redsync(nil)
	}
	if slices.ContainsFunc(s.Faults, func(f harness.Fault) bool { return f.Name == "pause-client" }) {
		drivers["redlock, fencing"] = harness.Redlock(&redlock.Options{Fencing: true})
	}
	return drivers
}

func requiresGrants(s harness.Scenario) bool { return strings.Contains(s.Require, "grants") }

// withDeadlines makes go-redis observe a context's deadline while it waits for a reply. The driver
// interface requires this, and redsync's timeout for an acquisition depends on it.
func withDeadlines(o *redis.Options) { o.ContextTimeoutEnabled = true }

// withShortTimeouts gives go-redis the default node timeout of redlock, and disables its retries.
func withShortTimeouts(o *redis.Options) {
	const timeout = 50 * time.Millisecond
	withDeadlines(o)
	o.DialTimeout, o.ReadTimeout, o.WriteTimeout = timeout, timeout, timeout
	o.MaxRetries, o.DialerRetries = -1, 1
}
