package model

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
)

const (
	modelLength      = 6 * time.Second // callers start operations for this long
	modelLatency     = 4 * time.Millisecond
	modelNodeTimeout = 30 * time.Millisecond
	modelRetryFor    = 8 * modelNodeTimeout  // the ratio of the defaults
	modelRetryMin    = 10 * time.Millisecond // the default
	modelRetryMax    = 400 * time.Millisecond
	modelStopMargin  = 10 * time.Millisecond
	modelLongestTTL  = 2500 * time.Millisecond
	modelGuard       = 800 * time.Millisecond // the longest TTL with the guards
	modelGuardWindow = modelGuard * 11 / 10   // includes the drift

	// modelSettle is how long cleanup may take when no node fails and no client pauses.
	modelSettle = 4 * modelNodeTimeout
	// modelCleanupBackoff is the longest documented interval between deletes to a node that has failed.
	modelCleanupBackoff = time.Second
	// modelRounding allows for the rounding in conversions between clock rates.
	modelRounding = time.Microsecond
)

// modelTTLs has TTLs below and above one second, which is the time limit for consecutive local
// handoffs.
var modelTTLs = []time.Duration{150 * time.Millisecond, 150 * time.Millisecond, 400 * time.Millisecond, 700 * time.Millisecond, modelLongestTTL}

// A modelScenario is the configuration of one run. Node clocks run as fast as the drift factor
// allows, so that the drift allowance cannot hide an error. Erasing keys is the only fault that
// violates the library's safety assumptions.
type modelScenario struct {
	seed             uint64
	nodes            int
	clients, callers int // number of clients, and of callers per client
	names            []string
	drift            redlock.Drift
	fencing          bool
	stream           bool // the first client also has a stream of callers with time limits

	down     bool // the largest possible minority is down throughout, so every vote matters
	slow     bool // that minority executes commands, but replies too late
	faults   bool // nodes fail and recover
	pauses   bool // clients pause
	restarts bool // clients are shut down or closed, and replaced
	stale    bool // keys without a holder appear on a minority
	erasures bool // nodes lose the keys of held locks
	guards   bool // clients use both guards; nodes restart, and one is flushed per guard window
	together bool // all callers start one job at once, and the only node fault hits a minority during that job
	empty    bool // with together: instead of that fault, all nodes restart without their data

	deletions bool // instead of the callers, one holder has its keys deleted while rivals try its lock
	untracked bool // the nodes report no change to a key
}

func newModelScenario(seed uint64) modelScenario {
	r := newModelRand(seed, "scenario")
	s := modelScenario{
		seed: seed, nodes: modelPick(r, 3, 3, 4, 5, 5), clients: 2 + r.IntN(2), callers: modelPick(r, 1, 2, 3, 3),
		names: []string{"a", "b"}[:modelPick(r, 1, 1, 2)], fencing: r.chance(0.5), restarts: r.chance(0.5),
		pauses: seed%2 == 1, down: seed/2%4 == 1, faults: seed/2%4 == 2, slow: seed/2%4 == 3,
		stale: seed/8%2 == 1, erasures: seed/16%2 == 1,
	}
	if r.chance(0.5) {
		s.drift = redlock.Drift{Factor: 0.05}
	}
	s.stream = r.chance(0.3)
	if !s.down && !s.slow && r.chance(0.25) { // one node has no minority that could fail
		s.nodes = 1
	}
	s.untracked = r.chance(0.25)
	return s
}

// newGuardedScenario returns a scenario in which nodes lose keys only as the guards allow.
func newGuardedScenario(seed uint64) modelScenario {
	s := newModelScenario(seed)
	s.guards, s.erasures = true, false
	s.nodes = max(s.nodes, 3) // the loss guard needs more than one node
	return s
}

// newSimultaneousScenario returns a scenario in which several servers start the same job.
func newSimultaneousScenario(seed uint64) modelScenario {
	s := newModelScenario(seed)
	s.together, s.faults = true, true
	s.down, s.slow, s.restarts, s.erasures, s.stream = false, false, false, false, false
	s.nodes = max(s.nodes, 3) // one node has no minority that could fail
	return s
}

// newEmptyRestartScenario returns a scenario in which all nodes restart without their data during a job.
// It has no pauses and no stale keys: a paused holder cannot confirm its lock, and a repair never
// overwrites a key.
func newEmptyRestartScenario(seed uint64) modelScenario {
	s := newSimultaneousScenario(seed)
	s.nodes = newModelScenario(seed).nodes
	s.empty, s.pauses, s.stale = true, false, false
	return s
}

// newDeletionScenario returns a scenario in which one node after another loses the key of a long lease.
func newDeletionScenario(seed uint64) modelScenario {
	s := newModelScenario(seed)
	s.deletions, s.callers, s.names = true, 0, s.names[:1]
	s.down, s.slow, s.restarts, s.erasures, s.stream = false, false, false, false, false
	return s
}

// ttls returns the TTLs of acquisitions. Callers extend a lock by up to twice its TTL.
func (s modelScenario) ttls() []time.Duration {
	if s.empty || s.deletions {
		return []time.Duration{modelRestartTTL}
	}
	return slices.DeleteFunc(slices.Clone(modelTTLs), func(ttl time.Duration) bool { return s.guards && 2*ttl > modelGuard })
}

func (s modelScenario) quorum() int { return s.nodes/2 + 1 }

// settle is like modelSettle, but allows for the retries of a client with one node.
func (s modelScenario) settle() time.Duration {
	if s.nodes == 1 && s.faults {
		return modelSettle + 150*time.Millisecond
	}
	return modelSettle
}

// nodeRate returns the fastest rate of node clocks that the drift factor covers.
func (s modelScenario) nodeRate() float64 { return 1 / (1 - s.drift.Factor) }

// onNode converts a duration on a node's clock to simulated time. For a TTL, the result is also the
// lock's maximum validity.
func (s modelScenario) onNode(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (1 - s.drift.Factor))
}

// A modelRand is a random stream. Each actor has its own, so that its choices do not
// depend on scheduling. It is not safe for concurrent use.
type modelRand struct{ *rand.Rand }

func newModelRand(seed uint64, actor string) modelRand {
	var stream uint64
	for _, c := range []byte(actor) {
		stream = stream*131 + uint64(c)
	}
	return modelRand{rand.New(rand.NewPCG(seed, stream))}
}

func (r modelRand) chance(p float64) bool { return r.Float64() < p }

// between returns a duration in (lo, hi].
func (r modelRand) between(lo, hi time.Duration) time.Duration {
	return lo + 1 + time.Duration(r.Int64N(int64(hi-lo)))
}

func modelPick[T any](r modelRand, from ...T) T { return from[r.IntN(len(from))] }
