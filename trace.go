package redlock

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Trace is a set of functions that a [Client] calls at points of interest, for
// logs and metrics, as net/http/httptrace has them. Any may be nil, and each gets a
// struct, which may get further fields. They run in the middle of the client's work,
// some at the same time: they must be quick, must not block, and must not call back
// into the client or the lock.
//
// A context is that of the call: its cancellation does not matter here, its values do.
// What a lock does by itself, such as keep-alive, has the values of its acquisition.
//
// AcquireStart and AcquireDone come in pairs, one for each acquisition; their difference
// are the callers that are waiting now. Ended comes once for each AcquireDone without an
// error; their difference are the locks held now. Token joins the events of one lock.
type Trace struct {
	// AcquireStart: an acquisition with valid arguments began.
	AcquireStart func(ctx context.Context, i AcquireStartInfo)

	// Attempt: one attempt of an acquisition was decided.
	Attempt func(ctx context.Context, i AttemptInfo)

	// Numbered: with Options.Fencing, a quorum of nodes agreed to an attempt, and has
	// given it a number or not.
	Numbered func(ctx context.Context, i NumberedInfo)

	// Wait: an acquisition waits before its next attempt. One that waits in the queue of a
	// node comes here again each time it asks whether a message was lost.
	Wait func(ctx context.Context, i WaitInfo)

	// AcquireDone: an acquisition came to its end, with or without a lock.
	AcquireDone func(ctx context.Context, i AcquireDoneInfo)

	// Extended: Extend or keep-alive finished.
	Extended func(ctx context.Context, i ExtendedInfo)

	// Ended: a lock is not held any more. It is released, or lost.
	Ended func(ctx context.Context, i EndedInfo)

	// Released: a call of Release finished, also one of a lock that was lost or
	// released before.
	Released func(ctx context.Context, i ReleasedInfo)

	// Answered: a request to a node was answered, or given up. The answer to one that
	// was given up is told as well, if it comes after all.
	Answered func(i AnsweredInfo)

	// NodeChanged: the node's state changed, or a node that refuses a kind of
	// command does so for another reason. It is called once for a change, not
	// for each command that meets the same trouble.
	NodeChanged func(h NodeHealth)

	// Healed: a node that did not hold the key of a held lock, because it had
	// lost it or was out of reach at first, holds it now.
	Healed func(ctx context.Context, i HealedInfo)

	// Orphan: a command of an attempt that nobody holds, or of a lock whose
	// release the node has not confirmed, may have left a key on the node, and
	// the search for it has begun or come to an end. Close ends searches unheard.
	Orphan func(i OrphanInfo)

	// Lost is called when a held lock ends before its release. err is the error that
	// Lock.Err returns from then on.
	//
	// Deprecated: Use Ended and check errors.Is(i.Err, ErrLost).
	Lost func(name string, err error)

	// Suspect is called with true when a node starts to time out, and with false when
	// the node answers again or is found to be down.
	//
	// Deprecated: Use NodeChanged and compare h.State with NodeSuspect.
	Suspect func(node string, suspect bool)
}

// Traces returns a Trace that calls the functions of several, in their order: for metrics
// and a log, say. A nil Trace counts as an empty one. A function that none of them has stays
// nil, and costs nothing.
func Traces(traces ...*Trace) *Trace {
	all := &Trace{}
	for _, t := range traces {
		if t == nil {
			continue
		}
		all.AcquireStart = both(all.AcquireStart, t.AcquireStart)
		all.Attempt = both(all.Attempt, t.Attempt)
		all.Numbered = both(all.Numbered, t.Numbered)
		all.Wait = both(all.Wait, t.Wait)
		all.AcquireDone = both(all.AcquireDone, t.AcquireDone)
		all.Extended = both(all.Extended, t.Extended)
		all.Ended = both(all.Ended, t.Ended)
		all.Released = both(all.Released, t.Released)
		all.Answered = bothOfNode(all.Answered, t.Answered)
		all.NodeChanged = bothOfNode(all.NodeChanged, t.NodeChanged)
		all.Healed = both(all.Healed, t.Healed)
		all.Orphan = bothOfNode(all.Orphan, t.Orphan)
		all.Lost = both(all.Lost, t.Lost)
		all.Suspect = both(all.Suspect, t.Suspect)
	}
	return all
}

// both returns a function that calls first and then second; either may be nil.
func both[A, B any](first, second func(A, B)) func(A, B) {
	switch {
	case first == nil:
		return second
	case second == nil:
		return first
	}
	return func(a A, b B) {
		first(a, b)
		second(a, b)
	}
}

// bothOfNode is like both, for hooks without a context.
func bothOfNode[Info any](first, second func(Info)) func(Info) {
	switch {
	case first == nil:
		return second
	case second == nil:
		return first
	}
	return func(i Info) {
		first(i)
		second(i)
	}
}

// LockInfo says which lock an event is about.
type LockInfo struct {
	Name  string    // as given to Acquire
	Token string    // see Lock.Token
	Fence int64     // see Lock.Fence
	Since time.Time // when it was acquired
}

// AcquireStartInfo is what [Trace.AcquireStart] is told.
type AcquireStartInfo struct {
	Name string
	Call uint64 // a number of its own in this process, which joins the events of one acquisition
}

// AttemptInfo is what [Trace.Attempt] is told.
type AttemptInfo struct {
	Name    string
	Call    uint64        // see AcquireStartInfo
	Token   string        // of this attempt, also if it failed
	Try     int           // from 1; each turn of Acquire begins anew
	Elapsed time.Duration // from just before the first command to the decision

	// Err is nil if the attempt won. Otherwise it is a *QuorumError, which wraps no
	// class while further attempts are to tell.
	Err error
}

// NumberedInfo is what [Trace.Numbered] is told.
type NumberedInfo struct {
	Name   string
	Token  string // of the attempt, also if it fails
	Fence  int64  // 0: a quorum did not agree on one, and the attempt has failed
	Rounds int    // 1, or 2 if the nodes had given different numbers at first
}

// WaitInfo is what [Trace.Wait] is told.
type WaitInfo struct {
	Name     string
	Call     uint64        // see AcquireStartInfo
	Duration time.Duration // of the wait, unless the context ends before; 0 with Node
	Node     string        // in whose queue it waits until it is its turn; "": in none
}

// AcquireDoneInfo is what [Trace.AcquireDone] is told.
type AcquireDoneInfo struct {
	LockInfo               // of the lock; only Name if there is none
	Call     uint64        // see AcquireStartInfo
	Elapsed  time.Duration // from AcquireStart
	Err      error         // what the caller gets
}

// ExtendedInfo is what [Trace.Extended] is told.
type ExtendedInfo struct {
	LockInfo
	Automatic bool          // by keep-alive
	Elapsed   time.Duration // of the call; without the wait for an extension under way
	Remaining time.Duration // what the lock has left now, whether Err is nil or not
	Err       error
}

// EndedInfo is what [Trace.Ended] is told.
type EndedInfo struct {
	LockInfo
	Held           time.Duration // from Since to now
	LeastRemaining time.Duration // the least that was left at any extension, and at the end
	TTL            time.Duration // of the last grant
	Err            error         // what Lock.Err returns from now on: it wraps ErrReleased or ErrLost
}

// ReleasedInfo is what [Trace.Released] is told.
type ReleasedInfo struct {
	LockInfo
	Elapsed time.Duration
	Err     error // what the caller gets
}

// AnsweredInfo is what [Trace.Answered] is told.
type AnsweredInfo struct {
	Node    string
	Op      node.Op
	Vote    node.Vote
	Elapsed time.Duration // from the first send of the round
	Err     error         // why, with VoteError, VoteUnknown and VoteNotSent
}

// HealedInfo is what [Trace.Healed] is told.
type HealedInfo struct {
	Node  string
	Name  string
	Token string

	// Forgot says that the node had granted the lock, and then lost its key: it was
	// flushed, has evicted the key, or was restarted without its data. Otherwise the node
	// did not have the key yet: it was out of reach, or had that of a contender.
	Forgot bool
}

// OrphanInfo is what [Trace.Orphan] is told.
type OrphanInfo struct {
	Node  string
	Key   string
	Token string
	State OrphanState
}

// OrphanState is how far the search for an orphan has come.
type OrphanState uint8

// The states of a search; every one but OrphanPending ends it.
const (
	OrphanPending OrphanState = iota + 1 // looked for until it is certainly gone
	OrphanDeleted                        // found and deleted
	OrphanGone                           // certainly not there any more
	OrphanDropped                        // given up: too many were looked for at once, or the node did not say for twice the key's life
)

func (s OrphanState) String() string {
	switch s {
	case OrphanPending:
		return "pending"
	case OrphanDeleted:
		return "deleted"
	case OrphanGone:
		return "gone"
	case OrphanDropped:
		return "dropped"
	default:
		return "unknown"
	}
}
