package redlock

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/node"
)

// A voter is a node with what its client knows of it: whether it answers, and
// which keys of its own the client may have left there.
//
// A node is suspect after a command that was not answered in time. The others
// decide without it wherever they can, and it gets one request at a time, the
// probe, until it answers; the pause between two probes doubles up to a second.
// A node that fails at once (a refused connection) is down: asking it costs
// nothing, but it cannot help the others to a quorum. The reaper probes both.
type voter struct {
	fleet *fleet
	node  node.Node
	name  string

	current  atomic.Uint32 // a health; changed with mu held
	troubled atomic.Bool   // something is known to be wrong; changed with mu held
	noQueue  atomic.Int64  // until when the node is not asked to queue; 0: it has not refused
	hash     uint64        // of the name

	mu       sync.Mutex
	probe    *request      // under way on a silent node, until markHealthy, markSilent or observe ends it; guarded by mu
	probeAt  time.Duration // no probe before; guarded by mu
	pause    time.Duration // from one probe to the next; guarded by mu
	holdUpAt time.Duration // no denied acquisition waits for it before; guarded by mu
	reaper   reaper        // guarded by mu
	faults   faults        // guarded by mu

	// Every answer writes latency, so it must not share a cache line with the first fields.
	latency atomic.Int64 // of the latest answer
}

func newVoter(f *fleet, n node.Node) *voter {
	v := &voter{fleet: f, node: n, name: n.String()}
	v.hash = hash(v.name)
	v.reaper.voter, v.reaper.nextSlot = v, math.MinInt64
	return v
}

// health is what a client thinks of a node.
type health uint32

const (
	healthy health = iota // as far as is known
	suspect
	down
)

func (v *voter) state() health { return health(v.current.Load()) }

const (
	minPause = 5 * time.Millisecond
	maxPause = time.Second
)

// longer returns the pause after one of d, at most limit.
func longer(d, limit time.Duration) time.Duration {
	return min(max(2*d, minPause), limit)
}

// admit reports whether r may be sent although the others suffice: always if
// the node is not suspect, as its probe if none is under way or due.
func (v *voter) admit(r *request) bool {
	if v.state() != suspect {
		return true
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.state() != suspect {
		return true
	}
	if v.probe == nil && v.fleet.now() >= v.probeAt && !r.IsAnswered() { // else nothing would end it
		v.probe = r
	}
	return v.probe == r
}

// holdUpRate is the part of the time, as one of so many, for which acquisitions that
// were denied may wait for a suspect.
const holdUpRate = 20

// mayHoldUp reports whether an acquisition that was denied may wait for the node, which
// is suspect, for so long, and takes note that it does.
func (v *voter) mayHoldUp(patience time.Duration) bool {
	now := v.fleet.now()
	v.mu.Lock()
	defer v.mu.Unlock()
	if now < v.holdUpAt {
		return false
	}
	v.holdUpAt = now + holdUpRate*patience
	return true
}

// checked repairs an answer that breaks the contract of package node.
func checked(a node.Answer) node.Answer {
	switch {
	case a.Vote == 0 || a.Vote > node.VoteNotSent:
		return node.Answer{Vote: node.VoteUnknown, Err: errors.New("the node returned an invalid vote")}
	case a.Vote.Failed() && a.Err == nil:
		a.Err = errors.New("the node gave no reason")
	}
	return a
}

// observe takes note of the result of a request, elapsed after it was sent.
func (v *voter) observe(r *request, a node.Answer, elapsed time.Duration) {
	v.tell(r, a, elapsed)
	v.judge(r, a, elapsed)
}

// tell tells Trace of the result of a request.
func (v *voter) tell(r *request, a node.Answer, elapsed time.Duration) {
	if t := v.fleet.trace; t.Answered != nil {
		t.Answered(AnsweredInfo{Node: v.name, Op: r.Op, Vote: a.Vote, Elapsed: elapsed, Err: a.Err})
	}
}

// judge decides by the result of a request what is thought of the node.
func (v *voter) judge(r *request, a node.Answer, elapsed time.Duration) {
	switch {
	case r.Op == node.OpQueue && (a.Vote == node.VoteNotSent || a.Vote == node.VoteQueued && a.Err != nil):
		v.dropProbe(r) // the node can be well, and be asked for votes, without telling us of our turn
	case a.Vote.Replied():
		if !r.waited && r.Op != node.OpQueue {
			v.latency.Store(int64(elapsed))
		}
		v.markHealthy()
		if a.Vote == node.VoteError || v.troubled.Load() {
			v.note(func(f *faults, now time.Time) bool { return f.answered(r.Op, a, now) })
		}
	case errors.Is(a.Err, node.ErrTimeout):
		v.markSilent(r, suspect, a)
	case isOurs(a.Err):
		v.dropProbe(r)
	default:
		v.markSilent(r, down, a)
	}
}

// isOurs reports whether an answer's error says nothing of the node.
func isOurs(err error) bool {
	for _, ours := range []error{node.ErrWithdrawn, ErrSuspect, ErrNotAsked, node.ErrBusy, ErrOverloaded, ErrClosed} {
		if errors.Is(err, ours) {
			return true
		}
	}
	return false
}

func (v *voter) markHealthy() {
	if v.state() == healthy {
		return
	}
	v.mu.Lock()
	was := v.state()
	if was != healthy {
		now := v.fleet.now()
		v.current.Store(uint32(healthy))
		v.holdUpAt = 0
		v.probe, v.pause = nil, 0 // also if the probe is still under way: it probes nothing any more
		v.reaper.hurryLocked(now)
		v.reaper.armLocked(now)
	}
	v.mu.Unlock()
	v.fleet.trace.reportSuspect(v.name, was, healthy)
}

// markSilent takes note that r got no reply: the node did not answer in time,
// which makes it suspect, or failed at once, which makes it down.
func (v *voter) markSilent(r *request, becomes health, a node.Answer) {
	now := v.fleet.now()
	v.mu.Lock()
	was := v.state()
	if was != becomes {
		v.current.Store(uint32(becomes))
		v.pause, v.probeAt = 0, now
	}
	if v.clearProbeLocked(r) {
		v.pause = longer(v.pause, maxPause)
		v.probeAt = now + v.pause
	}
	v.reaper.armLocked(now)
	v.mu.Unlock()
	v.fleet.trace.reportSuspect(v.name, was, becomes)
	v.note(func(f *faults, now time.Time) bool { return f.failed(a.Err, becomes, a.Vote == node.VoteUnknown, now) })
}

// dropProbe takes note that r says nothing of the node: if it was the probe, the reaper has
// waited for it.
func (v *voter) dropProbe(r *request) {
	now := v.fleet.now()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.clearProbeLocked(r) {
		v.reaper.armLocked(now)
	}
}

// clearProbeLocked clears the outstanding probe if r is it, and reports whether it was.
// v.mu is held.
func (v *voter) clearProbeLocked(r *request) bool {
	if v.probe != r || r == nil {
		return false
	}
	v.probe = nil
	return true
}
