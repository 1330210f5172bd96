// Package lease is the deadline arithmetic of a held lock: when it ends, when to renew it, and
// how long to wait for a node. It does no I/O and reads no clock. All times are positive readings
// of the client's monotonic clock.
package lease

import "time"

// Terms describe one acquisition or extension.
type Terms struct {
	TTL    time.Duration // sent to the nodes, in whole milliseconds
	Drift  time.Duration // subtracted from the validity
	Margin time.Duration // how long before its end the lock counts as lost

	RenewTTL time.Duration // for later renewals; equal to TTL unless MaxHold shortened that
	Limit    time.Duration // the time by which the lock must end, or 0
	Cover    time.Duration // the end of a validity that the keys must outlast and that must not move, or 0
}

// A TermsFunc returns the terms for a TTL, or an error if the TTL is too short.
type TermsFunc func(ttl time.Duration) (Terms, error)

// Window returns how long after a grant the lock counts as lost.
func (t Terms) Window() time.Duration { return t.TTL - t.Drift - t.Margin }

// Interval returns the default time between two renewals.
func (t Terms) Interval() time.Duration { return min(t.TTL/3, t.Window()/2) }

// DefaultMargin returns the default [Terms.Margin] for a TTL.
func DefaultMargin(ttl time.Duration) time.Duration { return min(ttl/10, time.Second) }

// Grace returns how long a holder with these terms needs to reconnect to a node, and to stop.
func (t Terms) Grace() time.Duration { return min(t.TTL/10, time.Second) + t.Margin }

// KeyLife returns the longest time that a key with these terms can exist on a node, measured
// by the client's clock.
func (t Terms) KeyLife() time.Duration { return t.TTL + t.Drift }

// Prolongs reports whether an extension with these terms may move the end of the validity.
func (t Terms) Prolongs() bool { return t.Cover == 0 }

// Clamp shortens t so that an extension sent now ends at t.Cover or by t.Limit. The margin is unchanged,
// because the holder needs as long to stop. Clamp returns false if too little time is left.
func (t Terms) Clamp(now time.Duration, terms TermsFunc) (Terms, bool) {
	if t.Cover != 0 {
		return t.withValidity(t.Cover - now), now < t.Cover
	}
	if t.Limit == 0 || now+t.TTL <= t.Limit {
		return t, true
	}
	short, err := terms(t.Limit - now)
	t.TTL, t.Drift = short.TTL, short.Drift
	return t, err == nil
}

// withValidity returns terms that grant exactly validity, and allow for at least the drift of t.
func (t Terms) withValidity(validity time.Duration) Terms {
	t.TTL = (validity + t.Drift + time.Millisecond - 1).Truncate(time.Millisecond)
	t.Drift = t.TTL - validity
	return t
}

// State is the timeline of one lock. It is not safe for concurrent use.
type State struct {
	Since  time.Duration // when the lock was acquired; constant
	TTL    time.Duration // the RenewTTL of the last grant
	End    time.Duration // when the validity ends
	LostAt time.Duration // End minus the margin

	requested time.Duration // the latest End that an extension asked for
	least     time.Duration // the least validity that remained at any grant
}

// New returns the state of a lock that was acquired now.
func New(t Terms, now, validity time.Duration) State {
	end := now + validity
	return State{Since: now, TTL: t.RenewTTL, End: end, LostAt: end - t.Margin, least: validity}
}

// Lost reports whether the holder must stop.
func (s *State) Lost(now time.Duration) bool { return now >= s.LostAt }

// Remaining returns the validity that is left.
func (s *State) Remaining(now time.Duration) time.Duration { return max(s.End-now, 0) }

// LeastRemaining returns the least validity that was left at any grant, or now.
func (s *State) LeastRemaining(now time.Duration) time.Duration {
	return min(s.least, s.Remaining(now))
}

// Request records that an extension is sent at start, whatever its result will be.
func (s *State) Request(t Terms, start time.Duration) {
	s.requested = max(s.requested, start+t.TTL-t.Drift)
}

// KeysMayOutlive reports whether an unconfirmed extension may keep keys alive beyond End.
func (s *State) KeysMayOutlive() bool { return s.requested > s.End }

// Extend applies an extension that was sent at start and that a quorum confirmed by now.
// It never moves the end backward.
func (s *State) Extend(t Terms, start, now time.Duration) {
	s.least = min(s.least, s.End-now)
	end := start + t.TTL - t.Drift
	if end <= s.End {
		return
	}
	s.End, s.TTL = end, t.RenewTTL
	s.LostAt = max(s.LostAt, end-t.Margin)
}

// MarkerTTL returns how much of minHold is left, in whole milliseconds.
func (s *State) MarkerTTL(minHold, now time.Duration) time.Duration {
	return max(s.Since+minHold-now, 0).Truncate(time.Millisecond)
}
