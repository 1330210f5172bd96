package plancheck

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// ends records, for each granted lock, the time by which it had certainly ended.
type ends struct {
	of      map[history.Holding]*ending
	checker *Checker
}

type ending struct {
	latest   time.Duration // the latest expiry that the client reported
	extended time.Duration // when the last successful extension returned, or -1
	released time.Duration // when Release was first called, or 0
	over     bool          // the lock was released or lost
	crashed  bool          // the client crashed as the holder, so an extension may be unrecorded
}

func (x *Checker) findEnds() *ends {
	k := &ends{of: map[history.Holding]*ending{}, checker: x}
	open := map[int][]*ending{}
	for i := range x.Events {
		e := &x.Events[i]
		own := k.of[history.Holding{Client: e.Client, Token: e.Token}]
		switch e.Kind {
		case history.Holds:
			if own == nil {
				own = &ending{extended: -1}
				k.of[history.Holding{Client: e.Client, Token: e.Token}] = own
				open[e.Client] = append(open[e.Client], own)
			}
			own.latest = max(own.latest, e.Until+e.Within)
		case history.Extended:
			if own != nil && e.Class == history.OK {
				own.extended = e.At
			}
		case history.Released:
			if own != nil && e.Called > 0 && (own.released == 0 || e.Called < own.released) {
				own.released = e.Called
			}
		case history.Release, history.Lost:
			if own != nil {
				own.over = true
			}
		case history.Crash:
			for _, o := range open[e.Client] {
				o.crashed = !o.over
			}
			delete(open, e.Client)
		}
	}
	return k
}

// firstRelease returns when Release was first called for the lock of the Released event e. There
// can be several calls, because a caller retries a failed release.
func (k *ends) firstRelease(e *history.Event) time.Duration {
	if own := k.of[history.Holding{Client: e.Client, Token: e.Token}]; own != nil && own.released > 0 {
		return own.released
	}
	return e.Called
}

// known returns the ending of e's lock, or nil if its expiry is uncertain: the client crashed while
// it held the lock, or had a clock fault between the acquire call and e.
func (k *ends) known(e *history.Event) *ending {
	own := k.of[history.Holding{Client: e.Client, Token: e.Token}]
	if own == nil || own.crashed || k.checker.disrupted.clock[e.Client].Meet(k.checker.sinceAcquire(e)) {
		return nil
	}
	return own
}

// hasExpired returns the expiry of e's lock, and reports whether the lock's remaining validity at
// the given time was certainly below the duration left. It reports false if a successful extension
// returned later, because that extension may have moved the expiry before the client recorded it.
func (k *ends) hasExpired(e *history.Event, at, left time.Duration) (end time.Duration, ok bool) {
	own := k.known(e)
	if own == nil || own.extended >= at {
		return 0, false
	}
	return own.latest, at > own.latest-left+timerSlack
}

// expiresAfter reports whether the expiry of e's lock is known and is after the given time.
func (k *ends) expiresAfter(e *history.Event, at time.Duration) bool {
	own := k.known(e)
	return own != nil && at < own.latest-timerSlack
}
