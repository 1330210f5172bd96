package check

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// ends know when each lock had ended for certain, whatever the history leaves open.
type ends struct {
	of    map[history.Holding]*ending
	index *index
}

// An ending is what is known of one lock's end.
type ending struct {
	latest   time.Duration // the latest end that was announced
	extended time.Duration // when the last successful extension returned; -1: there was none
	released time.Duration // when its release was called first; 0: never
	over     bool          // it was released or lost
	crashed  bool          // its client did before that, and may have extended it unseen
}

func (x *index) ends() *ends {
	k := &ends{of: map[history.Holding]*ending{}, index: x}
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

// firstRelease returns when the release that e reports the result of was called for the first time:
// if it fails, it is to be called again.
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
	if own == nil || own.crashed || k.index.disrupted.clock[e.Client].Meet(k.index.sinceAcquire(e)) {
		return nil
	}
	return own
}

// hasExpired reports whether at the time at, for the client of e, no more than left can have been
// left of the lock that e is about. An extension that returned afterwards may have moved the
// end before it was announced.
func (k *ends) hasExpired(e *history.Event, at, left time.Duration) (end time.Duration, ok bool) {
	own := k.known(e)
	if own == nil || own.extended >= at {
		return 0, false
	}
	return own.latest, at > own.latest-left+timerSlack
}

// expiresAfter reports whether at the time at, for the client of e, the end of the lock that e is about had still
// to come.
func (k *ends) expiresAfter(e *history.Event, at time.Duration) bool {
	own := k.known(e)
	return own != nil && at < own.latest-timerSlack
}
