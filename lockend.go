package redlock

import (
	"context"
	"errors"
	"time"
)

// onTimer ends the lock if its time is up, and otherwise renews it if that is due.
func (l *Lock) onTimer() {
	now := l.now()
	if l.check(now) != nil {
		return
	}
	l.mu.Lock()
	k := l.keepAlive
	renew := k != nil && k.due != 0 && k.due <= now
	if renew {
		k.due = 0
	}
	if l.reason == nil {
		l.setTimerLocked(now) // the lock must end on time even if the renewal hangs
	}
	l.mu.Unlock()
	if renew {
		l.onRenewalDue()
	}
}

func (l *Lock) setTimerLocked(now time.Duration) {
	at := l.lease.LostAt
	if k := l.keepAlive; k != nil && k.due != 0 {
		at = min(at, k.due)
	}
	l.timer.Reset(at - now)
}

// check ends the lock if its time is up, and returns why it is not held.
func (l *Lock) check(now time.Duration) error {
	l.mu.Lock()
	if l.reason != nil || !l.lease.Lost(now) {
		defer l.mu.Unlock()
		return l.reason
	}
	var causes []error
	if l.keepAlive != nil && l.keepAlive.Capped() {
		causes = append(causes, ErrKeepAliveLimit)
	}
	if l.extendErr != nil {
		causes = append(causes, l.extendErr)
	}
	return l.endAndUnlock(ErrLost, causes...)
}

// loseToClose ends the lock because the client is closed.
func (l *Lock) loseToClose() error {
	l.mu.Lock()
	return l.endAndUnlock(ErrLost, ErrClosed)
}

// endAndUnlock ends the lock, unless it has already ended, and returns the result of Err.
// The caller holds l.mu, which endAndUnlock unlocks before it runs any of the user's code.
func (l *Lock) endAndUnlock(class error, causes ...error) error {
	if l.reason != nil {
		defer l.mu.Unlock()
		return l.reason
	}
	reason, lost := l.endError(class, causes...), errors.Is(class, ErrLost)
	l.reason = reason
	if lost {
		l.scheduleCleanupLocked()
	}
	l.timer.Stop()
	if l.done != nil {
		close(l.done)
	}
	cancels, announced := l.cancels, l.announced
	l.cancels = nil
	l.mu.Unlock()

	for _, cancel := range cancels {
		(*cancel)(reason)
	}
	l.client.unregister(l)
	if announced {
		l.traceEnd(reason)
	}
	if lost { // a release gives up the place when it sends its deletes
		l.place.Done()
	}
	return reason
}

// scheduleCleanupLocked deletes the keys of a lost lock if a failed extension may have
// prolonged them. It waits for the end of the validity, because the holder may still be
// stopping. Shutdown waits too, unless the keys are only on a minority of nodes or the client
// is closed, which ends the cleanup.
func (l *Lock) scheduleCleanupLocked() {
	if !l.lease.KeysMayOutlive() && !l.denied {
		return
	}
	nodes := l.client.nodes
	if l.delaysShutdown = !l.denied; l.delaysShutdown {
		nodes.Activity.Enter()
	}
	finish := func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.stopDelayingShutdownLocked()
	}
	stop := context.AfterFunc(nodes.Activity.Closed, finish)
	nodes.Clock.AfterFunc(l.lease.Remaining(l.now()), func() {
		if stop() {
			l.key.Discard()
			finish()
		}
	})
}

func (l *Lock) stopDelayingShutdownLocked() {
	if l.delaysShutdown {
		l.delaysShutdown = false
		l.client.nodes.Activity.Leave()
	}
}

func (l *Lock) endError(class error, causes ...error) error {
	return &endError{name: l.key.Name(), class: class, causes: causes}
}
