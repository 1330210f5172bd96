package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A server is a simulated node: its keys, its clock, and the faults that act on it
// and on the messages to and from it.
type server struct {
	sim    *Cluster
	number int
	store  *redlocktest.Node // holds the keys, which expire on the server's clock
	conn   node.Node         // the server's own connection to store
	clock  *clock.Skewed
	rate   float64

	// guarded by sim.mu
	down        string              // name of the fault that took the server down; "" while it is up
	paused      bool                // the server defers commands until it resumes
	full        bool                // the disk is full, so the server rejects writes
	held        []func()            // commands that arrived while it was paused, in order
	rules       []*rule             // active message faults
	kept        map[string]string   // the latest value of each key
	polls       map[string]*message // the latest OpQueue of each value
	unconfirmed map[string]bool     // faults for which no Seen event has been recorded yet
	faultEnded  chan struct{}       // closed and replaced by wakeDialsLocked

	process   serverProcess // the current process, or the last one while the server is down
	snapshots *snapshots    // nil unless the plan restarts nodes from snapshots
}

func newServer(c *Cluster, number int) *server {
	s := &server{
		sim: c, number: number, clock: clock.NewSkewed(bubble{}), rate: c.Plan.NodeRate(number),
		kept: map[string]string{}, polls: map[string]*message{}, unconfirmed: map[string]bool{},
		faultEnded: make(chan struct{}),
	}
	s.process.started = -longRunning
	if slices.Contains(c.Plan.Faults(), plan.RestartStale) {
		s.snapshots = &snapshots{}
	}
	s.clock.SetRate(s.rate)
	s.store = redlocktest.NewNode(fmt.Sprint("node-", number), milliseconds{s.clock})
	s.conn = s.store.Conn()
	return s
}

// A replyError is an error reply. It implements redis.Error, by which clients tell it from a failed connection.
type replyError string

func (e replyError) Error() string { return string(e) }
func (replyError) RedisError()     {}

const errDiskFull = replyError("MISCONF simulated")

// writes reports whether a server with a full disk must reject the command. Redis rejects a plain
// SET regardless of the key's state, but rejects a script only when the script attempts a write.
func (s *server) writes(c *node.Command) bool {
	value, left, ok := s.store.Get(c.Key)
	switch {
	case c.MustExist:
		return ok && value == c.Old
	case c.Op == node.OpSwap && value == c.Old:
		return true
	case c.Op.Sets():
		return !ok || c.Fences == ""
	case c.Op == node.OpRaise:
		return s.store.Fence(c.Fences, c.Stripe) < c.Fence
	case !ok || value != c.Value || c.Op == node.OpLook:
		return false
	default:
		return c.Op != node.OpExtend || left >= 0 && left < c.TTL
	}
}

// execute executes a command and records the resulting events. The caller must hold sim.mu.
func (s *server) execute(m *message) (answer node.Answer) {
	c := m.command
	s.sim.countLocked()
	s.announceHoldLocked(&c)
	if s.full {
		if s.writes(&c) {
			s.recordEffectLocked(plan.DiskFull)
			return node.Answer{Vote: node.VoteError, Err: errDiskFull}
		}
		c.Pass = false // passing the lock to a waiter would be a write
	}
	if c.Op == node.OpQueue {
		answer = s.enqueue(m)
	} else {
		s.conn.Send(node.NewRequest(&c, time.Hour, func(a node.Answer) { answer = a }))
	}
	switch {
	case c.Op == node.OpExtend && answer.Vote == node.VoteAbsent:
		s.sim.Log.Add(history.OfKey(history.Missing, s.number, s.nameOf(c.Key), c.Value, 0))
	case answer.Vote != node.VoteYes, c.Op == node.OpRaise: // no lock key changed
	case c.Op == node.OpRelease:
		delete(s.kept, c.Key)
		e := history.OfKey(history.Deleted, s.number, s.nameOf(c.Key), c.Value, 0)
		e.By, _, _ = strings.Cut(c.Value, "/")
		s.sim.Log.Add(e)
	case c.MustExist:
		e := history.OfKey(history.Replaced, s.number, s.nameOf(c.Key), c.Value, 0)
		e.Ticket, _, _ = strings.Cut(c.Old, "/")
		s.sim.Log.Add(e)
		s.recordKept(c.Key, answer.Fence, "")
	default:
		s.recordKept(c.Key, answer.Fence, s.sim.prolongs(&c))
	}
	if answer.Passed || answer.Vote == node.VoteQueued && answer.Value != s.kept[c.Key] {
		s.notifyLocked(s.recordKept(c.Key, 0, ""), 0)
	}
	s.snapshots.track(&c)
	s.snapshotLocked()
	return answer
}

// recordKept records a Kept event for a key that was set or extended, and returns the key's value.
func (s *server) recordKept(key string, fence int64, how string) (value string) {
	value, left, _ := s.store.Get(key)
	s.kept[key] = value
	e := history.OfKey(history.Kept, s.number, s.nameOf(key), value, s.until(left))
	e.Fence, e.Text = fence, how
	s.sim.Log.Add(e)
	return value
}

// nameOf returns the lock name for a Redis key.
func (s *server) nameOf(key string) string { return strings.TrimPrefix(key, s.sim.Plan.KeyPrefix) }

// until converts a TTL on the server's clock to an expiry in true time. It returns zero for a
// negative TTL, which means that the key never expires.
func (s *server) until(ttl time.Duration) time.Duration {
	if ttl < 0 {
		return 0
	}
	ttl -= s.clock.Now() % time.Millisecond // the TTL counts from the start of the current millisecond
	return s.sim.Log.Now() + time.Duration(float64(ttl)/s.rate)
}

// recordExpiries records the current expiry of every key after a change of the server's clock or
// data, and reports the watched keys that are gone. Keys expire lazily, so the backward jump of a
// clock strobe can revive an expired key.
func (s *server) recordExpiries(fault string) {
	s.sim.mu.Lock()
	defer s.sim.mu.Unlock()
	now := s.sim.Log.Now()
	for _, key := range slices.Sorted(maps.Keys(s.kept)) {
		until := now
		if _, left, ok := s.store.Get(key); ok {
			until = s.until(left)
		}
		s.sim.Log.Add(history.OfKey(history.Kept, s.number, s.nameOf(key), s.kept[key], until))
		if until == now && fault != plan.ClockStrobe {
			delete(s.kept, key)
		}
	}
	s.reviewWatchesLocked()
}

// recordEffectLocked records a Seen event the first time that an injected fault takes effect.
func (s *server) recordEffectLocked(fault string) {
	if s.unconfirmed[fault] {
		delete(s.unconfirmed, fault)
		s.sim.Log.Add(history.Event{Kind: history.Seen, Node: s.number, Fault: fault})
	}
}
