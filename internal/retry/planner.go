package retry

import "time"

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
}

// queues reports whether the caller waits in line instead of polling.
func (p *Policy) queues() bool { return p.Wait && !p.Polling && !p.SkipHeld && p.Attempts == 0 }

// A step is what precedes the next attempt. The zero step attempts at once.
type step struct {
	stop bool // there is no next attempt

	probe   bool          // ask the suspects, because only they can confirm the holder or rule out an outage
	inspect bool          // read the holder's TTL, to see later whether it is extended
	delay   time.Duration // sleep first
	backoff bool          // a new local waiter cuts the delay short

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

// A planner is the retry state machine of one acquisition. It does no I/O.
//
// A split vote is retried almost at once. An attempt and these quick retries form a series,
// which ends when a failure has a class. TryAcquire runs one series. Acquire runs as many as
// it needs, and queues or backs off between them.
type planner struct {
	Policy
	final bool // no attempt may follow the current one

	tries         int  // failed attempts in the current series
	retrySuspects bool // an attempt in this series failed only because it skipped suspects
	probed        bool // a step in this series has probed the suspects

	series   int           // completed series
	splits   int           // split votes in all series; each doubles the window of the random delay
	window   time.Duration // the upper bound of the last backoff
	timedOut bool          // timeouts ended the previous series

	holder    holder
	overtaken int // queue grants that were lost since the holder changed
}

// waitsForSuspects reports whether the next attempt should wait for suspects whose votes
// matter. Retries of a split do not, because that would prolong the contention.
func (p *planner) waitsForSuspects() bool { return p.tries == 0 || p.retrySuspects }

// next settles the class of f, given the earlier attempts, and returns the next step. The
// class stays Undecided if the series continues.
func (p *planner) next(f *Failure, a attempt) step {
	p.tries++
	canQueue := a.queueNode && p.queues()
	last := p.tries == MaxTries || canQueue || p.final
	f.CutShort = p.final && f.Class == Undecided

	seenBefore := f.Holder.Known && p.holder.observe(f.Holder, !f.Unconfirmed, a.now)
	if f.Holder.Known && !seenBefore {
		p.overtaken = 0 // waiting longer for each new holder would starve this caller
	}
	// A failed attempt would have been rolled back within the node timeout.
	stayed := seenBefore && a.now-p.holder.since >= p.NodeTimeout
	f.Unconfirmed = p.holder.doubts(f.Holder)
	mustConfirm := f.Unconfirmed && p.Confirm

	switch {
	case f.skippedSuspects && (!p.retrySuspects || f.contended) && !last:
		f.Class, p.retrySuspects = Undecided, true
	case f.Class != Undecided:
	case mustConfirm && (stayed || last):
		f.Class = NoQuorum
	case stayed || seenBefore && last:
		f.Class = Held
	case last && (f.holderUnknown || f.FenceConflict):
		f.Class = NoQuorum
	case last:
		f.Class = Split
	}
	if f.Class == Undecided {
		next := p.retrySplit(f, a)
		next.probe = (mustConfirm || f.contended) && !p.probed
		p.probed = p.probed || next.probe
		return next
	}

	p.tries, p.retrySuspects, p.probed = 0, false, false
	p.series++
	switch {
	case !p.Wait || p.final || f.permanent || p.series == p.Attempts || p.SkipHeld && f.Class == Held && stayed:
		return step{stop: true}
	case canQueue && f.Class != NoQuorum:
		return p.requeue(a)
	default:
		next := p.backOff(f, a)
		next.inspect = mustConfirm
		return next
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
func (p *planner) requeue(a attempt) step {
	p.timedOut = false
	if !a.granted {
		return step{queue: true}
	}
	delay := a.jitter(doubled(splitWindow(a), p.overtaken, p.RetryMax/4))
	p.overtaken++
	return step{delay: delay, queue: true, front: true}
}

// backOff waits for a random time in a window that doubles up to RetryMax. Repeated timeouts
// jump to RetryMax, because the contenders themselves may be overloading the nodes. The
// wait ends early when a restarted node votes again.
func (p *planner) backOff(f *Failure, a attempt) step {
	p.window = min(2*max(p.window, p.RetryMin), p.RetryMax)
	if p.timedOut && f.timedOut {
		p.window = p.RetryMax
	}
	p.timedOut = f.timedOut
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
