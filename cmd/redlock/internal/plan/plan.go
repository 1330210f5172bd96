// Package plan works out the times of a lock from what it has to survive.
package plan

import (
	"math"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
)

// A User is what holds a lock: a program with the library, or redlock run.
type User struct {
	NodeTimeout time.Duration
	Grace       time.Duration // redlock run: from TERM to KILL; 0 for a program
}

// Slack returns what redlock run keeps back from the lease beside the grace, for the job to die
// and the lock to be released.
func (u User) Slack() time.Duration { return 250*time.Millisecond + u.NodeTimeout }

// Margin returns how long before its end a lock counts as lost.
func (u User) Margin(ttl time.Duration) time.Duration {
	if u.Grace > 0 {
		return u.Grace + u.Slack()
	}
	return min(ttl/10, time.Second) // as Options.StopMargin
}

// Every returns the time from one automatic extension to the next.
func (u User) Every(ttl time.Duration) time.Duration { return min(ttl/3, u.room(ttl)/2) }

// room is the time from the beginning of an extension until the loss without another.
func (u User) room(ttl time.Duration) time.Duration { return ttl - drift(ttl) - u.Margin(ttl) }

func drift(ttl time.Duration) time.Duration {
	d, _ := redlock.DefaultDrift().For(ttl) // an error needs a TTL below 0
	return d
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
	return u.room(ttl) - u.Every(ttl) - again*u.NodeTimeout
}

// again is how many node timeouts an extension takes after an outage: up to a quarter of what
// is left passes before it is tried, and connections have to be made.
const again = 3

// LeastTTL returns the shortest TTL, a multiple of step, that survives an outage, or 0 if
// none up to most does.
func (u User) LeastTTL(outage, most, step time.Duration) time.Duration {
	for ttl := step; ttl <= most; ttl += step {
		if u.Survives(ttl) >= outage && ttl >= 10*u.NodeTimeout && (u.Grace == 0 || ttl >= u.ShortestTTL()) {
			return ttl
		}
	}
	return 0
}

// Extensions returns the number of extensions during a job, including an extension that is
// due just as the job ends.
func (u User) Extensions(ttl, job time.Duration) int { return int(job / u.Every(ttl)) }

// Commands returns how many commands all masters get for a lock.
func Commands(nodes, extensions int) int { return nodes * (2 + extensions) }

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
	return roundUp(masters.GuardWindow(guard)+2*time.Second, 100*time.Millisecond)
}

func roundUp(d, step time.Duration) time.Duration { return (d + step - 1) / step * step }

// Availability returns the probability that a quorum is up if each node is down for a part
// of the time, independently of the others.
func Availability(nodes int, down float64) float64 {
	missing, ways := 0.0, 1.0 // of k nodes that are down
	for k := range nodes + 1 {
		if nodes-k < nodes/2+1 {
			missing += ways * math.Pow(down, float64(k)) * math.Pow(1-down, float64(nodes-k))
		}
		ways *= float64(nodes-k) / float64(k+1)
	}
	return 1 - missing
}
