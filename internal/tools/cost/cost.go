// Package cost predicts the Redis commands and the availability of a workload. It does no I/O.
//
// The model assumes healthy nodes, negligible latency, and a login that needs only HELLO. It is
// exact without waiters. The cost of waiting is an estimate, because it depends on jitter and on
// the node that each lock's name selects for its queue.
package cost

import (
	"math"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/lock/waitlist"
	"github.com/quorumlock/redlock/quorum"
)

// A Count is a number of commands.
type Count struct {
	Received int `json:"received"` // commands that clients send
	Executed int `json:"executed"` // also includes the calls inside scripts, as total_commands_processed does
}

// Plus returns the sum of c and others.
func (c Count) Plus(others ...Count) Count {
	for _, o := range others {
		c = Count{c.Received + o.Received, c.Executed + o.Executed}
	}
	return c
}

// Minus returns the difference of c and other.
func (c Count) Minus(other Count) Count { return c.Plus(other.Times(-1)) }

// Times returns c multiplied by n.
func (c Count) Times(n int) Count { return Count{n * c.Received, n * c.Executed} }

// The arguments of these functions name the commands, for comparison with internal/redis/redisnode/lua.
func plain(commands ...string) Count  { return Count{len(commands), len(commands)} }
func calls(commands ...string) Count  { return Count{0, len(commands)} }
func script(commands ...string) Count { return plain("EVALSHA").Plus(calls(commands...)) }

// operations holds the cost on one node of each operation that depends on the client's options.
type operations struct{ handshake, acquire, refused, extend, swap Count }

func (w Workload) operations() operations {
	ops := operations{
		handshake: plain("HELLO").Plus(plain("SCRIPT LOAD").Times(5)),
		acquire:   plain("SET"),
		refused:   plain("SET"),
		extend:    script("GET", "PTTL", "PEXPIRE", "PTTL"),
		swap:      script("GET", "PTTL", "SET"),
	}
	if w.Fencing {
		ops = operations{
			handshake: ops.handshake.Plus(plain("SCRIPT LOAD")),
			acquire:   script("GET", "HGET", "HSET", "SET"),
			refused:   script("GET"),
			extend:    ops.extend.Plus(calls("HGET")),
			swap:      ops.swap.Plus(calls("HGET", "HSET")),
		}
	}
	if w.RestartGuard {
		ops.handshake = ops.handshake.Plus(plain("INFO"))
	}
	return ops
}

// The cost on one node of the other operations.
var (
	ping      = plain("PING")
	read      = plain("GET")
	tracking  = plain("CLIENT TRACKING")
	release   = script("GET", "ZRANGE", "DEL")
	rollback  = script("GET")
	subscribe = plain("HELLO", "SUBSCRIBE")
	poll      = script("GET", "ZRANK", "PEXPIRE", "PTTL")
	look      = script("GET", "PTTL")
	enqueue   = calls("ZRANGE", "ZADD", "ZRANK")   // added to the first poll
	grant     = calls("PUBSUB", "PUBLISH", "ZREM") // added to the holder's release, where SET replaces DEL
	dequeue   = calls("ZREM")                      // added to the waiter's release
)

// idleAfter is the idle time after which a client checks a connection with a PING.
const idleAfter = 5 * time.Second

// A Breakdown itemizes commands, summed over all nodes.
type Breakdown struct {
	Handshake Count // includes subscriptions
	Ping      Count
	Acquire   Count // includes failed attempts
	Extend    Count
	Release   Count // includes rollbacks
	Wait      Count // polls, checks of the holder and queue grants
	Read      Count // the GETs that start a watch
	Tracking  Count // CLIENT TRACKING
}

// Total returns the sum of all items.
func (b Breakdown) Total() Count { return b.Locking().Plus(b.Watch(), b.Handshake, b.Ping) }

// Watch returns the commands that make the nodes report a change to a held key.
func (b Breakdown) Watch() Count { return b.Read.Plus(b.Tracking) }

// Locking returns the algorithm's own commands. It omits the watch, and the handshakes and PINGs,
// which a busy client does not need.
func (b Breakdown) Locking() Count { return b.Acquire.Plus(b.Extend, b.Release, b.Wait) }

// A Prediction is the cost of a whole workload.
type Prediction struct{ Holders, Contenders Breakdown }

// Total returns the commands of all clients.
func (p Prediction) Total() Count { return p.Holders.Total().Plus(p.Contenders.Total()) }

// Predict returns the cost of w on the given number of nodes. Its running time grows with the
// number of jobs and polls, and at worst with the square of the number of overlapping jobs.
func (w Workload) Predict(nodes int) Prediction {
	return Prediction{w.holders(nodes), w.contenders(nodes)}
}

func (w Workload) holders(nodes int) Breakdown {
	ops, clients, perClient := w.operations(), 1, w
	if w.ShortLived {
		clients, perClient.Jobs, perClient.Endless = w.Jobs, 1, false
	}
	return Breakdown{
		Handshake: ops.handshake.Times(nodes * clients),
		Ping:      ping.Times(nodes * clients * perClient.holderPings()),
		Acquire:   ops.acquire.Times(nodes * w.Jobs),
		Extend:    ops.extend.Times(nodes * w.Jobs * w.Extensions()),
		Release:   release.Times(nodes * w.Jobs),
		Read:      read.Times(nodes * w.reads()),
		Tracking:  tracking.Times(nodes * clients * perClient.switches()),
	}
}

// holderPings returns the number of PINGs on a connection that all holders share. Only
// acquisitions and releases need a PING.
func (w Workload) holderPings() (pings int) {
	if w.Interval < idleAfter { // all but the first acquisition and release closely follow another
		if w.isIdle(w.Job(0).End, 0, w.Jobs) {
			return 1
		}
		return 0
	}
	ended := 0 // the last job that has ended, or the first job
	for i := range w.Jobs {
		job := w.Job(i)
		for ended < i && w.Job(ended+1).End < job.Start {
			ended++
		}
		if i > 0 && w.isIdle(job.Start, ended, i) {
			pings++
		}
		if w.isIdle(job.End, max(i-1, 0), w.Jobs) {
			pings++
		}
	}
	return pings
}

// isIdle reports whether the holders of the jobs in [from, to) send nothing for idleAfter before now.
func (w Workload) isIdle(now time.Duration, from, to int) bool {
	for i := from; i < to && w.Job(i).Start <= now; i++ {
		job := w.Job(i)
		last := job.End
		if last >= now {
			last = job.Start + (now - job.Start - 1).Truncate(w.Every())
		}
		if readAt := job.Start + lease.FirstRepair; w.IsWatched() && readAt < now {
			last = max(last, readAt)
		}
		if now-last < idleAfter {
			return false
		}
	}
	return true
}

// Pair returns the commands received when a busy client acquires and releases a free lock.
func Pair(nodes int) int { return Workload{}.operations().acquire.Plus(release).Times(nodes).Received }

// Turn returns the commands received and the locks granted during one client's turn at a lock
// that always has waiters. A client with several waiters hands the lock over internally before
// it releases the lock to the next client. perLock is the positive time from one grant to the next.
func Turn(nodes, waitersPerClient int, perLock time.Duration) (received, locks int) {
	handoffs := min(waitersPerClient-1, int(waitlist.MaxTurn/perLock))
	swaps := Workload{}.operations().swap.Times(nodes * handoffs)
	return poll.Received + Pair(nodes) + swaps.Received, 1 + handoffs
}

// Availability returns the probability that a quorum of the nodes is up, if each node is
// independently down with the given probability.
func Availability(nodes int, down float64) float64 {
	return 1 - fewerUp(quorum.Majority(nodes), nodes, down)
}

// fewerUp returns the probability that fewer than need of the nodes are up.
func fewerUp(need, nodes int, down float64) float64 {
	sum, subsets := 0.0, 1.0
	for up := range need {
		sum += subsets * math.Pow(1-down, float64(up)) * math.Pow(down, float64(nodes-up))
		subsets *= float64(nodes-up) / float64(up+1)
	}
	return sum
}
