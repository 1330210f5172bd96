// Package plan works out the times of a lock from what it has to survive.
package plan

import (
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/cost"
)

// A User is what holds a lock: a program with the library, or redlock run.
type User struct {
	NodeTimeout time.Duration
	Grace       time.Duration // redlock run: from TERM to KILL; 0 for a program
}

// Slack returns what redlock run keeps back from the lease beside the grace, for the job to die
// and the lock to be released.
func (u User) Slack() time.Duration { return 250*time.Millisecond + u.NodeTimeout }

// DefaultGrace returns the grace of redlock run without -grace.
func DefaultGrace(ttl time.Duration) time.Duration { return min(longestDefaultGrace, ttl/4) }

const longestDefaultGrace = 5 * time.Second

// Workload describes one job of the user, with the restart guard that every plan recommends.
func (u User) Workload(ttl, job time.Duration) cost.Workload {
	w := cost.Workload{Jobs: 1, Duration: job, TTL: ttl, RestartGuard: true}
	if u.Grace > 0 {
		w.ShortLived, w.StopMargin = true, u.Grace+u.Slack()
	}
	return w
}

// ShortestTTL returns the shortest TTL for which a job can be run: a third of it must be left
// beside the grace, else the first extension that is late costs the job its life.
func (u User) ShortestTTL() time.Duration {
	d := redlock.DefaultDrift()
	least := float64(u.Grace+u.Slack()+d.Fixed) / (1 - d.Factor - 1./3)
	return time.Duration(least).Truncate(10*time.Millisecond) + 10*time.Millisecond
}

// Survives returns how long all masters may be away without a lock being lost: the outage
// begins just before an extension, and one more must get through after it.
func (u User) Survives(ttl time.Duration) time.Duration {
	w := u.Workload(ttl, 0)
	return w.Terms().Window() - w.Every() - recoveryTimeouts*u.NodeTimeout
}

// recoveryTimeouts is how many node timeouts an extension takes after an outage: up to a quarter of what
// is left passes before it is tried, and connections have to be made.
const recoveryTimeouts = 3

// timeoutsPerTTL is the shortest recommended TTL, in node timeouts.
const timeoutsPerTTL = 10

// LeastTTL returns the shortest TTL, a multiple of step, that survives an outage, or 0 if
// none up to most does.
func (u User) LeastTTL(outage, most, step time.Duration) time.Duration {
	for ttl := step; ttl <= most; ttl += step {
		if u.Survives(ttl) >= outage && ttl >= timeoutsPerTTL*u.NodeTimeout && (u.Grace == 0 || ttl >= u.ShortestTTL()) {
			return ttl
		}
	}
	return 0
}

// NodeTimeout returns the node timeout for what the slowest answer took that a quorum needs.
func NodeTimeout(slowest time.Duration) time.Duration {
	return min(max(3*slowest, 5*time.Millisecond), time.Second).Round(time.Millisecond)
}

// Fixed returns a TTL for a job that is not extended, or 0 if its times differ too much for
// one: a lock that is as long as the longest job blocks for as long after a crash.
func Fixed(usual, longest time.Duration) time.Duration {
	if longest > 3*usual {
		return 0
	}
	return roundUp(3*longest, 5*time.Second)
}

// RestartWait returns the longest time for which a restarted node does not vote. It includes
// the two seconds by which a client can underestimate the node's uptime.
func RestartWait(guard time.Duration) time.Duration {
	return roundUp(cost.GuardWindow(guard)+2*time.Second, 100*time.Millisecond)
}

func roundUp(d, step time.Duration) time.Duration { return (d + step - 1) / step * step }
