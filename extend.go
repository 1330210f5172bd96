package redlock

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Extend makes the lock last for ttl from now, if it does not last longer
// already: it never shortens. A quorum of nodes must still hold the lock and
// say so before the lock is lost. Extensions of one lock run one after another.
//
// Nodes that had lost the key are given it again once a quorum has agreed; they
// count from the next extension on.
//
// A failure leaves the lock as it was, to be extended again while it is held.
// The error wraps
//   - ErrNoQuorum if too many nodes failed or were late;
//   - ErrLost if the lock is lost, or so many nodes say that it is not ours that
//     no quorum is left: then it is lost from now on;
//   - ErrReleased after Release; ErrClosed after Close, with ErrLost;
//   - ErrInvalid for a ttl as in TryAcquire; nothing was sent;
//   - the context's error and cause if ctx ended first. The nodes may have
//     extended the key all the same, which harms nobody: the handle does not
//     count on it.
func (l *Lock) Extend(ctx context.Context, ttl time.Duration) error {
	if !l.ok() {
		return errNilLock("Extend")
	}
	lease, err := l.claim.opts.lease(ttl)
	if err != nil {
		return err
	}
	if err := l.Err(); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return l.extendEnded(ctx, nil)
	}
	turn := l.turn()
	select {
	case turn <- struct{}{}:
	case <-ctx.Done():
		return l.extendEnded(ctx, nil)
	}
	defer func() { <-turn }()
	return l.extend(ctx, lease, false)
}

// extendEnded returns the error of an extension whose context has ended. connectErr is
// the error of awaitConnected, if any.
func (l *Lock) extendEnded(ctx context.Context, connectErr error) error {
	e := &QuorumError{Op: node.OpExtend.String(), Name: l.claim.name, Need: l.client.fleet.quorum}
	e.addOutage(connectErr)
	return e.withContext(ctx)
}

// turn returns the semaphore held by the goroutine that is extending.
func (l *Lock) turn() chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.extending == nil {
		l.extending = make(chan struct{}, 1)
	}
	return l.extending
}

// extend is Extend with its turn.
func (l *Lock) extend(ctx context.Context, to lease, automatic bool) error {
	t := l.client.fleet.trace
	if t.Extended == nil {
		return l.extendRound(ctx, to)
	}
	start := time.Now()
	err := l.extendRound(ctx, to)
	t.Extended(ctx, ExtendedInfo{
		LockInfo: l.info(), Automatic: automatic, Elapsed: time.Since(start), Remaining: l.Remaining(), Err: err,
	})
	return err
}

// extendRound is one round of an extension.
func (l *Lock) extendRound(ctx context.Context, to lease) error {
	if err := l.Err(); err != nil {
		return err
	}
	inVain, err := l.awaitConnected(ctx)
	if err != nil {
		return err
	}
	if now := l.client.fleet.now(); to.until > 0 && now+to.ttl > to.until { // it has waited
		if to, err = l.claim.opts.until(to, to.until, now); err != nil {
			return &endError{name: l.claim.name, class: ErrKeepAliveLimit}
		}
	}
	if err := l.asks(to); err != nil {
		return err
	}
	r := l.claim.extension(to.ttl)
	r.ask(true)
	if err := r.wait(ctx, l.client.fleet.closeCtx); err != nil {
		if ctx.Err() != nil {
			return l.extendEnded(ctx, nil)
		}
		l.mu.Lock()
		return l.endAndUnlock(ErrLost, ErrClosed) // Close is about to
	}
	now := l.client.fleet.now()
	if err := l.check(now); err != nil {
		return err // lost or released meanwhile; a late yes counts for nothing
	}
	if r.won() {
		l.prolong(to, r.start, now)
		r.healForgetful()
		return l.Err()
	}

	results := r.results()
	e := &QuorumError{Op: node.OpExtend.String(), Name: l.claim.name, Need: l.client.fleet.quorum, Nodes: results, Connecting: inVain, Class: ErrNoQuorum}
	denied := 0
	for _, n := range results {
		if n.Vote.Denies() {
			denied++
		}
	}
	isLost := denied > len(results)-l.client.fleet.quorum
	l.mu.Lock()
	if !isLost {
		defer l.mu.Unlock()
		l.lastFailed = e
		return e
	}
	e.Class = ErrLost
	l.denied = true
	return l.endAndUnlock(ErrLost, e)
}

// awaitConnected waits for connections as long as the lock is held.
func (l *Lock) awaitConnected(ctx context.Context) (inVain time.Duration, err error) {
	c := l.client
	inVain, err = c.fleet.awaitConnected(ctx, c.fleet.closeCtx, min(c.opts.ConnectTimeout, l.lossTime()-c.fleet.now()))
	switch {
	case err == nil:
		return inVain, l.Err()
	case ctx.Err() != nil:
		return 0, l.extendEnded(ctx, err)
	default:
		l.mu.Lock()
		return 0, l.endAndUnlock(ErrLost, ErrClosed) // Close is about to
	}
}

// asks takes note that an extension is about to be sent, whatever comes of it, unless the lock
// has ended.
func (l *Lock) asks(to lease) error {
	now := l.client.fleet.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asked = max(l.asked, now+to.ttl-to.drift)
	return l.reason
}

// prolong moves the end after an extension whose round started at start and was decided
// at now.
func (l *Lock) prolong(to lease, start, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reason != nil {
		return
	}
	l.lastFailed = nil
	l.least = min(l.least, l.end-now)
	end := start + to.ttl - to.drift
	if end <= l.end {
		return
	}
	l.end, l.ttl = end, to.asked
	l.lostAt = max(l.lostAt, end-to.margin) // the timer finds out when it fires
}
