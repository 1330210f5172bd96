package nodeset

import (
	"math/bits"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lock/alarm"
	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// Config configures a [Set].
type Config struct {
	Clock          clock.Clock
	NodeTimeout    time.Duration
	ReplyTimeout   time.Duration // the client's timeout for a request; see lease.Timeout
	ConnectTimeout time.Duration
	MaxLocalDelay  time.Duration // see redlock.MaxLocalDelay
	RestartWindow  time.Duration // how long a node must be up to vote, or 0; see guard.go
	Errors         Errors
	Hooks          Hooks
}

// Timeout returns the client's timeouts.
func (c *Config) Timeout() lease.Timeout {
	return lease.Timeout{Node: c.NodeTimeout, Reply: c.ReplyTimeout}
}

// Errors are the public errors with which the client answers a request itself.
type Errors struct {
	Suspect    error // the node is suspect and its vote is not needed
	NotAsked   error // there is nothing to delete on the node
	Overloaded error // the client was too slow
	Restarted  error // the node has not been up for the restart window
}

// Hooks report events. Any of them may be nil.
type Hooks struct {
	Answered func(name string, op node.Op, a node.Answer, elapsed time.Duration)
	Changed  func(Status)
	Cleanup  func(name string, delete *node.Command, state CleanupState)

	// Disconnected reports that a connection to node i has ended; see disconnect.Handler.
	Disconnected func(i int, served func(key string) bool)
}

// shared is the part of a set that its members use too.
type shared struct {
	Config
	Activity Activity
	Orphans  Orphans

	identities identities
	downtimes  downtimes
	origin     time.Duration // just before the clock's first reading
}

// Now returns the time since the set was created. The result is positive whatever the
// clock's origin, so zero can stand for "never".
func (s *shared) Now() time.Duration { return s.Clock.Now() - s.origin }

// A Set is a fixed group of nodes. It is safe for concurrent use.
type Set struct {
	shared
	Members []*Member
	Quorum  int
	Alarms  *alarm.Queue // reads the time with Set.Now

	connector connector
}

// New returns a set that owns nodes. It does no I/O.
func New(nodes []node.Node, config Config) *Set {
	s := &Set{Quorum: quorum.Majority(len(nodes))}
	s.Config, s.origin = config, config.Clock.Now()-1
	s.Alarms = alarm.NewQueue(s.Clock, s.Now)
	s.Activity.init()
	s.Orphans.init(2 * s.Timeout().Longest().Reply) // an attempt gets its answers within one timeout
	for i, n := range nodes {
		s.Members = append(s.Members, newMember(&s.shared, i, n))
	}
	s.identities.members = s.Members
	s.downtimes.spare = s.Spare()
	s.downtimes.latest = make([]downtime, len(nodes))
	return s
}

// Spare returns how many nodes can fail while a quorum remains.
func (s *Set) Spare() int { return len(s.Members) - s.Quorum }

// Suspects returns the suspect members, and whether a quorum of the others is responsive.
func (s *Set) Suspects() (suspects Mask, quorumLeft bool) {
	responsive := 0
	for i, m := range s.Members {
		switch m.reach() {
		case reachable:
			responsive++
		case silent:
			suspects |= Bit(i)
		}
	}
	return suspects, responsive >= s.Quorum
}

// Close abandons all cleanup and closes the nodes. It returns the first error.
func (s *Set) Close() error {
	var g errgroup.Group
	for _, m := range s.Members {
		m.stopCleanup()
		g.Go(m.node.Close)
	}
	return g.Wait()
}

// A Mask is a subset of the members, with one bit for each index.
type Mask uint64

// Bit returns the mask of member i alone.
func Bit(i int) Mask { return 1 << i }

// All returns the mask of the first n members.
func All(n int) Mask { return 1<<n - 1 }

// Indexes iterates over the members in m, in ascending order.
func (m Mask) Indexes(yield func(int) bool) {
	for m != 0 && yield(bits.TrailingZeros64(uint64(m))) {
		m &= m - 1
	}
}

// Has reports whether m contains member i.
func (m Mask) Has(i int) bool { return m&Bit(i) != 0 }

// Len returns the number of members in m.
func (m Mask) Len() int { return bits.OnesCount64(uint64(m)) }
