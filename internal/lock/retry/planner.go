package retry

import (
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/quorum"
)

// A split vote is retried after a random delay, in a window that doubles from minSplitWindow
// or two round trips. A series has at most MaxTries attempts.
const (
	MaxTries       = 8
	minSplitWindow = 2 * time.Millisecond
)

// A Policy says how long to keep trying; see redlock.Options.
type Policy struct {
	Wait     bool // wait for a holder, as Acquire does
	Polling  bool
	SkipHeld bool
	Confirm  bool // an unconfirmed holder counts as no quorum, because the caller would skip a job
	Attempts int  // the maximum number of series, or 0

	RetryMin, RetryMax time.Duration
	LongPolls          bool // the poll interval may grow beyond RetryMax; see LongPoll
	NodeTimeout        time.Duration
	RetryFor           time.Duration // see Budget
}

// waitsForHolders reports whether the caller waits until a holder has finished.
func (p *Policy) waitsForHolders() bool { return p.Wait && !p.SkipHeld }

// queues reports whether the caller waits in line instead of polling.
func (p *Policy) queues() bool { return p.waitsForHolders() && !p.Polling && p.Attempts == 0 }

// A step is what precedes the next attempt. The zero step attempts at once.
type step struct {
	stop bool // there is no next attempt

	probe   bool          // ask the suspects, because only they can confirm the holder or rule out an outage
	inspect bool          // read the holder's TTL, to see later whether it is extended
	delay   time.Duration // sleep first
	backoff bool          // a new local waiter cuts the delay short
	retry   bool          // the delay is a pause of the Budget

	awaitRepair bool // read the key, and wait again if the holder has yet to repair the queue node

	queue    bool          // then wait on the queue node
	front    bool          // join the front of that queue
	queueFor time.Duration // limits the time in the queue, if positive
}

// An attempt holds the circumstances of a failure.
type attempt struct {
	now       time.Duration
	roundTrip time.Duration
	votesIn   time.Duration // the time until the next restarted node votes again, or 0
	granted   bool          // the attempt began with a queue grant
	queueNode bool          // some node can queue
	jitter    func(limit time.Duration) time.Duration
}

// A planner chooses the step that follows each failed attempt of a [Loop]. It does no I/O.
//
// A split vote is retried almost at once. An attempt and these quick retries form a series,
// which ends when a failure has a class. TryAcquire runs one series. Acquire runs as many as
// it needs, and queues or backs off between them. In an outage, a Budget can repeat the last series.
type planner struct {
	Policy
	final bool // no attempt may follow the current one

	tries         int  // failed attempts in the current series
	retrySuspects bool // an attempt in this series failed only because it skipped suspects
	probed        bool // a step in this series has probed the suspects

	series int           // completed series
	splits int           // split votes in all series; each doubles the window of the random delay
	window time.Duration // the upper bound of the last backoff

	holder    holder
	previous  nodeset.Partial // the replies to the previous attempt
	overtaken int             // consecutive queue grants that were lost to the same keys
}

// waitsForSuspects reports whether the next attempt should wait for suspects whose votes
// matter. Retries of a split do not, because that would prolong the contention.
func (p *planner) waitsForSuspects() bool { return p.tries == 0 || p.retrySuspects }

// next settles the class of f, given the earlier attempts, and returns the next step. The
// class stays Undecided if the series continues.
func (p *planner) next(f *Failure, a attempt) step {
	p.tries++
	canQueue := a.queueNode && p.queues()
	// A caller that can queue needs no quick retries, because the queue orders the contenders.
	lastInSeries := p.tries == MaxTries || canQueue || p.final
	f.CutShort = p.final && f.Class == Undecided

	seen := p.observeHolder(f, a.now)
	if !seen.again && !stillBlocked(p.previous, f.Replies) {
		p.overtaken = 0 // waiting longer for each new contender would starve this caller
	}
	p.previous = f.Replies

	p.settleClass(f, seen, lastInSeries)
	if f.Class == Undecided {
		next := p.retrySplit(f, a)
		// Only the suspects can confirm the holder, or rule out an outage behind a contender's key.
		// A series probes them at most once.
		needsSuspects := seen.mustConfirm || f.contended
		next.probe = needsSuspects && !p.probed
		p.probed = p.probed || next.probe
		return next
	}

	p.endSeries()
	switch {
	case p.givesUp(f, seen.stayed):
		return step{stop: true}
	case canQueue && f.Class != NoQuorum:
		// Another client is in the way, and the queue reports its release. A queue does not report
		// the end of an outage.
		return p.requeue(a, seen)
	default:
		next := p.backOff(f, a)
		next.inspect = seen.mustConfirm // a TTL that grows between inspections proves a live holder
		return next
	}
}

// A sighting is what the attempts so far show about the Holder of a Failure. It is zero if the
// failure names no holder.
type sighting struct {
	again       bool // the previous observation found the same value
	stayed      bool // the value has lasted too long to be the key of a failed attempt
	mustConfirm bool // the value may be a leftover key, and Policy.Confirm forbids trusting it
}

// observeHolder compares the holder of f with the earlier observations, and updates f.Unconfirmed.
func (p *planner) observeHolder(f *Failure, now time.Duration) sighting {
	var seen sighting
	if f.Holder.Known {
		seen.again = p.holder.observe(f.Holder, !f.Unconfirmed, now)
	} else {
		p.holder.loseSight()
	}
	// A failed attempt would have been rolled back within the node timeout.
	seen.stayed = seen.again && now-p.holder.since >= p.NodeTimeout
	// This attempt may have found the value only on a minority. The doubt ends if an earlier
	// inspection saw the key being extended, which only a live holder does.
	f.Unconfirmed = p.holder.doubts(f.Holder)
	seen.mustConfirm = f.Unconfirmed && p.Confirm
	return seen
}

// stillBlocked reports whether a quorum is ruled out by nodes that have failed, or that have shown
// the same value in both attempts. Leftover keys can do that although none of them is a holder.
func stillBlocked(previous, current nodeset.Partial) bool {
	if len(current) == 0 {
		return false
	}

	blocked := 0
	for i := range min(len(previous), len(current)) {
		r := &current[i]
		if r.Err != nil || r.Found.Known && r.Found == previous[i].Found {
			blocked++
		}
	}
	return len(current)-blocked < quorum.Majority(len(current))
}

// settleClass sets f.Class, which is Undecided if the series should continue. last means that the
// series cannot continue, so f.Class must not stay Undecided.
func (p *planner) settleClass(f *Failure, seen sighting, last bool) {
	// Suspects are nodes that have stopped responding, and attempts may skip them. One retry is
	// normally enough to hear from them, because it waits for them. But if another client's key
	// decided that retry first (f.contended), they have still not been asked.
	suspectsMayVote := f.skippedSuspects && (!p.retrySuspects || f.contended)
	// A value counts as a holder once it has stayed. If no attempt is left to wait for that, two
	// observations have to suffice.
	holderPersists := seen.stayed || seen.again && last

	switch {
	case suspectsMayVote && !last:
		// The suspects may have recovered, so it is too early to report an outage.
		f.Class = Undecided
		p.retrySuspects = true
	case f.Class != Undecided:
		// The replies to this attempt were conclusive.
	case seen.mustConfirm && (seen.stayed || last):
		// Held would make the caller skip its job for a key that a release or a crash may have left
		// on a minority. The nodes that could tell have not answered.
		f.Class = NoQuorum
	case holderPersists:
		f.Class = Held
	case !last:
		// A split vote, or a value that may yet be rolled back. A quick retry can tell.
	case f.holderUnknown || f.FenceConflict:
		// Split would claim that contenders shared the nodes and nobody has the lock. But a holder
		// may be hidden, or a quorum accepted this attempt and only its fencing tokens differed.
		f.Class = NoQuorum
	default:
		f.Class = Split
	}
}

// endSeries counts the current series as completed, and resets the state for the next series.
func (p *planner) endSeries() {
	p.series++
	p.tries = 0
	p.retrySuspects = false
	p.probed = false
}

// givesUp reports whether the acquisition ends with the series whose last failure is f.
func (p *planner) givesUp(f *Failure, stayed bool) bool {
	switch {
	case !p.Wait: // TryAcquire runs one series
		return true
	case p.final: // the caller has called StopRetrying
		return true
	case f.permanent: // waiting cannot fix a configuration error
		return true
	case f.lapsed: // the attempt has found no holder, so the lock may be free
		return false
	case p.Attempts > 0 && p.series >= p.Attempts: // the Budget can repeat the last series
		return true
	default:
		// SkipHeld does not wait for a holder. But even a value on a quorum may belong to an
		// attempt that is about to fail, and then nobody would run the job.
		return p.SkipHeld && f.Class == Held && stayed
	}
}

// retrySplit spreads contenders out. If a node can queue, they spend the delay in its queue,
// which lets exactly one of them go first.
func (p *planner) retrySplit(f *Failure, a attempt) step {
	delay := a.jitter(doubled(splitWindow(a), p.splits, p.RetryMax))
	limit := min(splitWindow(a)+delay, p.RetryMax)
	p.splits++
	switch {
	case !a.queueNode || f.Holder.Known || p.Polling:
		return step{delay: delay}
	case a.granted:
		return step{delay: delay, queue: true, front: true, queueFor: limit - delay}
	default:
		return step{queue: true, queueFor: limit}
	}
}

// requeue returns to the queue. A waiter whose grant was overtaken by a caller that does not
// queue keeps its place, but must not spin while that caller holds the other nodes.
func (p *planner) requeue(a attempt, seen sighting) step {
	if !a.granted {
		return step{queue: true}
	}
	delay := a.jitter(doubled(splitWindow(a), p.overtaken, p.RetryMax/4))
	p.overtaken++
	return step{delay: delay, awaitRepair: seen.stayed, queue: true, front: true}
}

// awaitRepair returns the step for a waiter whose queue node lacks the holder's key. If waiters queued
// there, the node would grant the key to one after another, and never be free for the holder's repair.
// The delay grows with the length of the hold.
func (p *planner) awaitRepair(now time.Duration, jitter func(limit time.Duration) time.Duration) step {
	least := min(now-p.holder.since, p.RetryMax/4) / 2
	return step{delay: least + jitter(least), awaitRepair: true, queue: true, front: true}
}

// backOff waits for a random time in a window that doubles up to RetryMax. The wait ends early when a
// restarted node votes again.
func (p *planner) backOff(f *Failure, a attempt) step {
	p.window = min(2*max(p.window, p.RetryMin), p.RetryMax)
	if p.SkipHeld && f.Class == Held { // long enough to see whether the holder stays
		return step{delay: p.NodeTimeout + a.jitter(p.NodeTimeout/2+1), backoff: true}
	}
	delay := a.jitter(p.window - p.RetryMin + 1)
	if a.votesIn > 0 {
		delay = min(delay, a.votesIn+a.jitter(p.RetryMin))
	}
	return step{delay: p.RetryMin + delay, backoff: true}
}

func splitWindow(a attempt) time.Duration { return max(minSplitWindow, 2*a.roundTrip) }

// doubled returns d doubled n times, or limit if that is less.
func doubled(d time.Duration, n int, limit time.Duration) time.Duration {
	for ; n > 0 && d < limit; n-- {
		d *= 2
	}
	return min(d, limit)
}
