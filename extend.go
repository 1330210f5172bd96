package redlock

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/lease"
	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/node"
)

// Extend makes the lock last for ttl from now. It never shortens the lock. A quorum of nodes
// must confirm the extension before the lock is lost. Nodes that are missing the key then
// get it again.
//
// If the error wraps [ErrNoQuorum] or the error of ctx, the lock is unchanged and Extend can
// be retried. If it wraps [ErrLost] or [ErrReleased], the lock is no longer held. An invalid
// ttl gives [ErrInvalid]. Concurrent extensions of one lock run one after the other.
func (l *Lock) Extend(ctx context.Context, ttl time.Duration) error {
	if !l.valid() {
		return invalidLock("Extend")
	}
	terms, err := l.opts.terms(ttl)
	if err != nil {
		return err
	}
	if err := l.Err(); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return l.extendInterrupted(ctx, nil)
	}
	semaphore := l.joinExtenders()
	defer l.leaveExtenders()
	select {
	case semaphore <- struct{}{}:
	case <-ctx.Done():
		return l.extendInterrupted(ctx, nil)
	}
	defer func() { <-semaphore }()
	return l.tracedExtend(ctx, terms, false)
}

// joinExtenders returns the semaphore for extensions, which is valid until leaveExtenders.
func (l *Lock) joinExtenders() chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.extending == nil {
		l.extending = make(chan struct{}, 1)
	}
	l.extenders++
	return l.extending
}

// leaveExtenders frees an unused semaphore, which would be a tenth of a held lock's memory.
func (l *Lock) leaveExtenders() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.extenders--; l.extenders == 0 {
		l.extending = nil
	}
}

// extend runs one extension. The caller holds the semaphore.
func (l *Lock) extend(ctx context.Context, terms lease.Terms, automatic bool) error {
	if err := l.Err(); err != nil {
		return err
	}
	nodes := l.client.nodes
	if automatic && nodes.IsIdle() {
		// A PING before each renewal would double the cost of a lone job. If the connections turn
		// out to be dead, the renewal is repeated on new connections.
		if err := l.extendOnNodes(ctx, terms, 0); !errors.Is(err, ErrNoQuorum) {
			return err
		}
	}
	connectWait, err := nodes.AwaitQuorum(ctx, nodes.Activity.Closed, min(nodes.ConnectTimeout, l.state().LostAt-l.now()))
	if err != nil {
		return l.extendInterrupted(ctx, err)
	}
	return l.extendOnNodes(ctx, terms, connectWait)
}

// extendOnNodes runs one round. connectWait is the time spent connecting without success.
func (l *Lock) extendOnNodes(ctx context.Context, terms lease.Terms, connectWait time.Duration) error {
	start := l.now()
	if err := l.check(start); err != nil {
		return err
	}
	terms, ok := terms.Clamp(start, l.opts.terms) // connecting may have taken a while
	if !ok {
		return l.endError(ErrKeepAliveLimit)
	}
	if err := l.recordRequest(terms, start); err != nil {
		return err
	}
	extension := l.key.Extend(terms)
	found := extension.Wait(ctx)
	if found.Err != nil {
		return l.extendInterrupted(ctx, found.Err)
	}

	now := l.now()
	if err := l.check(now); err != nil {
		return err // late votes must not revive the lock
	}
	if found.Verdict != lockkey.Held {
		return l.extendFailed(found, connectWait)
	}
	l.prolong(terms, start, now)
	extension.Repair()
	return l.Err()
}

// recordRequest records that an extension is about to be sent, unless the lock has ended.
func (l *Lock) recordRequest(terms lease.Terms, start time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lease.Request(terms, start)
	return l.reason
}

func (l *Lock) prolong(terms lease.Terms, start, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reason == nil {
		l.extendErr = nil
		l.lease.Extend(terms, start, now) // the timer finds out when it fires
	}
}

// extendFailed records an extension that no quorum confirmed. It ends the lock if the nodes have
// proved the loss.
func (l *Lock) extendFailed(found lockkey.Finding, connectWait time.Duration) error {
	err := l.client.noQuorumError(node.OpExtend, l.Name(), found.Replies(), connectWait)
	l.mu.Lock()
	if found.Verdict == lockkey.Lost {
		err.Class, l.denied = ErrLost, true
		return l.endAndUnlock(ErrLost, err)
	}
	defer l.mu.Unlock()
	l.extendErr = err
	return err
}

// extendInterrupted returns the error of an extension that ctx or Close has interrupted.
func (l *Lock) extendInterrupted(ctx context.Context, cause error) error {
	if ctx.Err() == nil {
		return l.loseToClose()
	}
	if err := l.Err(); err != nil {
		return err // ctx may be the lock's own
	}
	return l.client.interruptedError(ctx, node.OpExtend, l.Name(), cause)
}
