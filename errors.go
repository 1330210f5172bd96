package redlock

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/node"
)

// The classes of errors, for errors.Is. Every failure of this package wraps
// one of them, or the caller's own context error, or both.
var (
	// ErrHeld: one other token holds, or could hold, a quorum. The usual
	// answer of a job that several servers start: skip. QuorumError.Holder
	// names the owner.
	ErrHeld = errors.New("held by another owner")

	// ErrSplit: several callers tried at the same time and kept splitting the nodes
	// among them, so that none got a quorum, in all tries of TryAcquire. Nobody
	// holds the lock, and so few nodes failed that they are not the reason: try
	// again, or skip.
	ErrSplit = errors.New("contenders split the nodes")

	// ErrNoQuorum: too many nodes failed or answered too late. An outage: alert.
	// The lock was not acquired (and nobody is known to hold it), not extended, or
	// not confirmed released.
	ErrNoQuorum = errors.New("no quorum of nodes")

	// ErrLost: a lock that this handle held ended before its release.
	// Somebody else may run: stop.
	ErrLost = errors.New("lock lost")

	// ErrReleased: this handle was released already.
	ErrReleased = errors.New("lock already released")

	// ErrInvalid: an argument or an option cannot be used, or the Lock is nil
	// or zero. Nothing was sent.
	ErrInvalid = node.ErrInvalid

	// ErrClosed: the client is closed or shutting down.
	ErrClosed = node.ErrClosed

	// ErrOverloaded is a cause of ErrNoQuorum: the client, not the nodes, was too slow.
	// The process was paused, short of CPU or had too many concurrent calls, for longer
	// than the lock's validity or [MaxLocalDelay].
	ErrOverloaded = errors.New("client overloaded or paused")

	// ErrKeepAliveLimit is a cause of ErrLost: MaxHold or MaxCount of KeepAlive was
	// reached, so the lock was left to run out.
	ErrKeepAliveLimit = errors.New("keep-alive reached its limit")
)

// Errors of nodes that were not asked. Like those of package node they appear in
// [NodeResult], never as the error of a call.
var (
	// ErrSuspect: the node did not answer in time before, and the others suffice.
	ErrSuspect = errors.New("not asked: it did not answer in time before, and the others suffice")
	// ErrNotAsked: the attempt had sent it nothing that is to be undone.
	ErrNotAsked = errors.New("not asked: nothing was sent there")
)

var errClosed = fmt.Errorf("redlock: %w", ErrClosed)

// Outcome returns a word for what a call of this package returned, or for how a lock
// ended. There are few of them, so they are fit for a label of a metric:
//
//	ok         nil
//	held       ErrHeld
//	split      ErrSplit
//	no_quorum  ErrNoQuorum
//	late       ErrNoQuorum, because the answers came too late: see QuorumError.Late
//	expired    ErrLost, because the lock's time was over
//	denied     ErrLost, because nodes that had granted the lock had it no longer
//	limit      ErrLost, because keep-alive had reached its limit
//	released   ErrReleased
//	closed     ErrClosed, also if that is why a lock was lost
//	invalid    ErrInvalid
//	cancelled  the caller's context ended before anything was decided
//	undecided  further attempts are to tell: see AttemptInfo
//	error      any other error
//
// If the caller's context ended during an outage, or while another held the lock, the word
// is that of the last attempt.
func Outcome(err error) string {
	var q *QuorumError
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, ErrClosed):
		return "closed"
	case errors.Is(err, ErrKeepAliveLimit):
		return "limit"
	case errors.Is(err, ErrLost):
		if errors.As(err, &q) && errors.Is(q.Class, ErrLost) && !errors.Is(err, errEnded) {
			return "denied"
		}
		return "expired"
	case errors.Is(err, ErrReleased):
		return "released"
	case errors.Is(err, ErrHeld):
		return "held"
	case errors.Is(err, ErrSplit):
		return "split"
	case errors.Is(err, ErrNoQuorum):
		if errors.As(err, &q) && q.Late {
			return "late"
		}
		return "no_quorum"
	case errors.Is(err, ErrInvalid):
		return "invalid"
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return "cancelled"
	case errors.As(err, &q):
		return "undecided"
	default:
		return "error"
	}
}

// An endError describes the end of a lock: ErrLost or ErrReleased, and its causes.
type endError struct {
	name   string
	class  error
	causes []error
}

func (e *endError) Error() string {
	s := "redlock: " + quote.Name(e.name) + ": " + e.class.Error()
	for _, err := range e.causes {
		s += ": " + err.Error()
	}
	return s
}

func (e *endError) Unwrap() []error { return append([]error{e.class}, e.causes...) }

// classes are this package's own errors, and endings are those that say why a lock ended.
var (
	classes = []error{ErrHeld, ErrSplit, ErrNoQuorum, ErrLost, ErrReleased, ErrInvalid, ErrClosed, ErrKeepAliveLimit}
	endings = []error{ErrLost, ErrClosed, ErrKeepAliveLimit}
)

// A maskedError wraps an error from the caller, and hides this package's errors in it except
// those in shown. They may be about another lock.
type maskedError struct {
	error
	shown []error
}

func (e *maskedError) Is(target error) bool {
	if slices.Contains(classes, target) && !slices.Contains(e.shown, target) {
		return false
	}
	return errors.Is(e.error, target)
}

func (e *maskedError) As(target any) bool {
	switch target.(type) {
	case **QuorumError, **RunError, **LeftError, **endError:
		return false
	}
	return errors.As(e.error, target)
}

// contextErrors returns the error of an ended context, and its cause if that differs.
func contextErrors(ctx context.Context) []error {
	err, cause := ctx.Err(), context.Cause(ctx)
	if cause == nil || errors.Is(err, cause) {
		return []error{err}
	}
	return []error{err, &maskedError{error: cause, shown: endings}}
}
