package sim

import (
	"slices"
	"sort"
	"time"

	"github.com/quorumlock/redlock/node"
)

// snapshots are all past states of a server's keys and fencing counters. Queues are not included:
// their waiters lose their connections in a restart.
type snapshots struct {
	keys     []string   // every key that a command has used
	counters []counter  // every fencing counter that a command has used
	taken    []snapshot // sorted by time
}

// A snapshot is the state of a server at one point in true time.
type snapshot struct {
	at     time.Duration
	keys   []storedKey
	fences []int64 // by index in snapshots.counters
}

// A storedKey is a key with its absolute expiry time, as in an RDB file.
type storedKey struct {
	key, value string
	expires    time.Duration // on the server's clock; noExpiry if the key has no TTL
}

const noExpiry = -1

// stateOf returns the server's key, or false if the key does not exist.
func (s *server) stateOf(key string) (storedKey, bool) {
	switch value, left, ok := s.store.Get(key); {
	case !ok:
		return storedKey{}, false
	case left < 0:
		return storedKey{key, value, noExpiry}, true
	default:
		return storedKey{key, value, milliseconds{s.clock}.Now() + left}, true
	}
}

// A counter identifies a fencing counter; see [node.Command].
type counter struct {
	fences string
	stripe uint16
}

// track includes the command's key and counter in later snapshots. It does nothing if h is nil.
func (h *snapshots) track(c *node.Command) {
	if h == nil {
		return
	}
	if !slices.Contains(h.keys, c.Key) {
		h.keys = append(h.keys, c.Key)
	}
	if of := (counter{c.Fences, c.Stripe}); c.Fences != "" && !slices.Contains(h.counters, of) {
		h.counters = append(h.counters, of)
	}
}

// snapshotLocked saves the server's current state, if the plan needs snapshots.
func (s *server) snapshotLocked() {
	h := s.snapshots
	if h == nil {
		return
	}
	state := snapshot{at: s.sim.Log.Now()}
	for _, key := range h.keys {
		if stored, ok := s.stateOf(key); ok {
			state.keys = append(state.keys, stored)
		}
	}
	for _, c := range h.counters {
		state.fences = append(state.fences, s.store.Fence(c.fences, c.stripe))
	}
	h.taken = append(h.taken, state)
}

// restoreLocked loads the state that the server had at the given true time into its empty store.
// Keys that have expired since then are dropped.
func (s *server) restoreLocked(at time.Duration) {
	h := s.snapshots
	if h == nil {
		return
	}
	next := sort.Search(len(h.taken), func(i int) bool { return h.taken[i].at > at })
	if next == 0 {
		return
	}
	state, now := h.taken[next-1], milliseconds{s.clock}.Now()
	for _, k := range state.keys {
		if k.expires == noExpiry || k.expires > now {
			s.store.Set(k.key, k.value, k.expires-now) // negative for noExpiry
			s.recordKept(k.key, 0, "")
		}
	}
	for i, fence := range state.fences {
		raise := &node.Command{Op: node.OpRaise, Fences: h.counters[i].fences, Stripe: h.counters[i].stripe, Fence: fence}
		s.conn.Send(node.NewRequest(raise, time.Hour, func(node.Answer) {}))
	}
	s.snapshotLocked()
}
