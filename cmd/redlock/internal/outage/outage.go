// Package outage logs the outages that a command waits through. A command that does not wait needs no
// such log, because its error names the failed nodes.
package outage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A Log logs the start and the end of each outage. It sends nothing, and learns of an outage from the
// command's own attempts and reads. It does not use the nodes' health, which shows a node as up after
// every late reply, and as faulty for errors that do not prevent locking.
//
// A Log is safe for concurrent use.
type Log struct {
	log       *slog.Logger
	retryFor  time.Duration
	waiting   atomic.Bool // see StartWaiting
	logged    atomic.Bool // the current outage has been logged
	attempted atomic.Bool // the command has made an attempt

	// Attempts and reads are tracked separately, because a node that is full still answers reads.
	readsFail atomic.Bool

	mu       sync.Mutex
	attempts failures // guarded by mu
}

// failures is the time span of consecutive failed attempts. It is zero if there are none.
type failures struct{ began, ended time.Time }

// NewLog returns a Log that ignores the stalls that retryFor covers.
func NewLog(log *slog.Logger, retryFor time.Duration) *Log {
	return &Log{log: log, retryFor: retryFor}
}

// StartWaiting turns the log on.
func (l *Log) StartWaiting() { l.waiting.Store(true) }

// Trace returns the hooks that the command's client must call.
func (l *Log) Trace() *redlock.Trace {
	return &redlock.Trace{Attempt: l.noteAttempt, Wait: l.noteWait}
}

// NoteRead records the result of a read. After the first attempt, it logs a failed read at once, because
// that read has already been retried, and the next read can be a third of the TTL away.
func (l *Log) NoteRead(err error) {
	switch result := resultOf(err); {
	case !l.attempted.Load(): // the attempts that follow will show whether the failure lasts
		l.countAsAttempt(result, 0)
	case result.answered:
		l.readsFail.Store(false)
		l.logEndIfOver()
	case result.failedNodes != "":
		l.readsFail.Store(true)
		l.logStart(result.failedNodes)
	}
}

func (l *Log) noteAttempt(_ context.Context, i redlock.AttemptInfo) {
	l.attempted.Store(true)
	l.countAsAttempt(resultOf(i.Err), i.Elapsed)
}

func (l *Log) countAsAttempt(r result, elapsed time.Duration) {
	switch {
	case r.answered:
		l.clearFailures()
	case r.failedNodes != "":
		if span := l.addFailure(r.connecting + elapsed); span > l.retryFor {
			l.logStart(r.failedNodes)
		}
	}
}

// noteWait detects a recovery while the command waits in a node's queue, where it makes no attempts. A
// waiter leaves the queue within a few polls unless a quorum confirms the holder, so a longer stay shows
// that a quorum answers.
func (l *Log) noteWait(_ context.Context, i redlock.WaitInfo) {
	const fewPolls = 5 * time.Second
	if i.Node != "" && time.Since(l.failures().ended) > fewPolls {
		l.clearFailures()
	}
}

func (l *Log) failures() failures {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.attempts
}

// addFailure records an attempt that has failed after took, and returns how long attempts have been failing.
func (l *Log) addFailure(took time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.attempts.ended = time.Now()
	if l.attempts.began.IsZero() {
		l.attempts.began = l.attempts.ended.Add(-took)
	}
	return l.attempts.ended.Sub(l.attempts.began)
}

func (l *Log) clearFailures() {
	l.mu.Lock()
	l.attempts = failures{}
	l.mu.Unlock()

	l.logEndIfOver()
}

func (l *Log) logStart(failedNodes string) {
	if l.waiting.Load() && !l.logged.Swap(true) {
		l.log.Warn("no quorum; waiting for the nodes", "failed", failedNodes)
	}
}

func (l *Log) logEndIfOver() {
	isOver := !l.readsFail.Load() && l.failures().began.IsZero()
	if isOver && l.logged.Swap(false) {
		l.log.Warn("a quorum of nodes answers again")
	}
}

// A result is what an attempt or a read shows about the nodes. It is zero if it shows nothing, as when
// the round has ended before enough nodes answered or failed.
type result struct {
	answered    bool          // a quorum has answered
	failedNodes string        // the failed nodes with their errors, if they leave no quorum
	connecting  time.Duration // see redlock.QuorumError
}

func resultOf(err error) result {
	var failure *redlock.QuorumError
	if !errors.As(err, &failure) || len(failure.Nodes) == 0 {
		return result{answered: err == nil}
	}

	var failed []string
	pending, misconfigured := 0, 0
	for _, n := range failure.Nodes {
		switch {
		case n.Vote == 0, !n.VotesAt.IsZero(): // a restarted node will vote again by itself
			pending++
		case n.Vote.Failed():
			failed = append(failed, fmt.Sprintf("%s: %v", n.Node, n.Err))
		}
		if errors.Is(n.Err, node.ErrConfig) {
			misconfigured++
		}
	}

	spare := len(failure.Nodes) - quorum.Majority(len(failure.Nodes))
	switch {
	case misconfigured > spare: // the command is about to exit with that error
		return result{}
	case len(failed) > spare:
		return result{failedNodes: strings.Join(failed, "; "), connecting: failure.Connecting}
	default:
		return result{answered: len(failed)+pending <= spare}
	}
}
