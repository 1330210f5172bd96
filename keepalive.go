package redlock

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorumlock/redlock/internal/lease"
)

// KeepAliveOptions configure the automatic extension of a lock.
type KeepAliveOptions struct {
	// Every is the interval between extensions. It must be at least 1 ms, and less than
	// TTL - drift - StopMargin. The default is a third of the TTL, or half of that limit if
	// that is less. A failed extension is retried sooner.
	Every time.Duration

	// MaxHold limits the time from the acquisition to the end of the lock, if it is positive.
	// It does not shorten the validity from the acquisition or from [Lock.Extend].
	MaxHold time.Duration

	// MaxCount limits the number of automatic extensions, if it is positive.
	MaxCount int
}

func (k KeepAliveOptions) check() error {
	switch {
	case k.Every < 0 || k.Every > 0 && k.Every < time.Millisecond:
		return invalidOption("KeepAlive.Every", k.Every, "at least 1ms, or 0")
	case k.Every > MaxTTL:
		return invalidOption("KeepAlive.Every", k.Every, fmt.Sprintf("at most %v", MaxTTL))
	}
	return nil
}

// or returns k with its zero fields taken from other.
func (k KeepAliveOptions) or(other KeepAliveOptions) KeepAliveOptions {
	return KeepAliveOptions{cmp.Or(k.Every, other.Every), cmp.Or(k.MaxHold, other.MaxHold), cmp.Or(k.MaxCount, other.MaxCount)}
}

// fits returns an error if extensions would come too late for a lock with terms t.
func (k KeepAliveOptions) fits(t lease.Terms) error {
	if t.Window() < lease.MinWindow {
		return fmt.Errorf("redlock: %w: no room to keep the lock alive: TTL %v - drift %v - StopMargin %v is %v, want at least %v",
			ErrInvalid, t.TTL, t.Drift, t.Margin, t.Window(), lease.MinWindow)
	}
	if k.Every >= t.Window() {
		return fmt.Errorf("redlock: %w: KeepAlive.Every %v, want less than %v: TTL %v - drift %v - StopMargin %v",
			ErrInvalid, k.Every, t.Window(), t.TTL, t.Drift, t.Margin)
	}
	return nil
}

// keepAlive is the state of a lock's automatic extension. It uses a goroutine only during
// an extension. The lock's mutex guards it.
type keepAlive struct {
	lease.Schedule
	due time.Duration // of the next renewal, or 0 if none is scheduled
}

// KeepAlive extends the lock automatically until it is released or lost. Each extension uses
// the TTL of the last grant. When MaxHold or MaxCount is reached, the lock expires and
// [Lock.Err] wraps [ErrKeepAliveLimit].
//
// Zero fields of k are taken from [Options].KeepAlive; a negative limit overrides that with
// no limit. Calling KeepAlive again replaces the settings and keeps the count.
//
// If k is invalid or the lock is not held, KeepAlive returns an error and changes nothing.
func (l *Lock) KeepAlive(k KeepAliveOptions) error {
	if !l.valid() {
		return invalidLock("KeepAlive")
	}
	if err := k.check(); err != nil {
		return err
	}
	if err := l.Err(); err != nil {
		return err
	}
	k = k.or(l.opts.KeepAlive)
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reason != nil {
		return l.reason
	}
	terms, err := l.opts.terms(l.lease.TTL)
	if err != nil {
		return err
	}
	if err := k.fits(terms); err != nil {
		return err
	}
	if l.keepAlive == nil {
		l.keepAlive = &keepAlive{}
	}
	l.scheduleRenewalLocked(now, l.keepAlive.Start(lease.Limits(k), &l.lease, terms, now))
	return nil
}

func (l *Lock) scheduleRenewalLocked(now, delay time.Duration) {
	l.keepAlive.due = now + delay
	l.setTimerLocked(now)
}

// stopKeepAlive undoes KeepAlive. An extension that is in progress continues.
func (l *Lock) stopKeepAlive() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.keepAlive = nil
}

// onRenewalDue renews l, and then the locks that queued up meanwhile. If too many renewals
// are running, it leaves l to one of them.
func (l *Lock) onRenewalDue() {
	limiter := &l.client.renewals
	for next, ok := l, limiter.Begin(l, l.state().LostAt, l.now(), l.client.opts.NodeTimeout); ok; next, ok = limiter.End() {
		next.renew()
	}
}

// renew makes one automatic extension and schedules the next.
func (l *Lock) renew() {
	semaphore := l.joinExtenders()
	defer l.leaveExtenders()
	semaphore <- struct{}{}
	defer func() { <-semaphore }()
	if l.Err() != nil {
		return
	}
	k, renewal, ok := l.nextRenewal()
	if !ok {
		return
	}
	err := l.tracedExtend(l.key.Context(), renewal.Terms, true)

	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reason != nil || l.keepAlive != k {
		return
	}
	terms, _ := l.opts.terms(l.lease.TTL) // checked when that TTL was requested
	if err != nil {
		l.scheduleRenewalLocked(now, k.Failed(&l.lease, terms, now))
	} else if delay, ok := k.Succeeded(renewal, terms); ok {
		l.scheduleRenewalLocked(now, delay)
	}
}

func (l *Lock) nextRenewal() (k *keepAlive, renewal lease.Renewal, ok bool) {
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if k = l.keepAlive; k != nil { // it may have been stopped since the timer fired
		renewal, ok = k.Next(&l.lease, now, l.opts.terms)
	}
	return k, renewal, ok
}
