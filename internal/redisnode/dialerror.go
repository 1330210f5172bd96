package redisnode

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Requests and Connect usually time out before the dial that they wait for. Only the Dialer's error
// names the step that hangs, such as a DNS lookup, so each timeout includes the last dial's error.

// dialErrorGrace is how long a Dialer may take to return its error after its deadline.
const dialErrorGrace = 20 * time.Millisecond

// A dialerError is an error from the Dialer, as opposed to the handshake.
type dialerError struct{ error }

func (e dialerError) Unwrap() error { return e.error }

// lastDialError returns the Dialer's error if it caused the latest failure, and otherwise nil.
func (r *redial) lastDialError() error {
	var found dialerError
	if errors.As(r.failed, &found) {
		return found.error
	}
	return nil
}

// explainTimeoutLocked adds the likely cause to the error of a wait for a connection.
func (s *sender) explainTimeoutLocked(timeout error) error {
	timeout = s.provider.blameLocked(timeout)
	dialErr := s.redial.lastDialError()
	if dialErr == nil {
		return timeout
	}

	step := "dial"
	if IsSentinel(s.options) { // the error may be a bare timeout
		step = "dial via Sentinel"
	}
	// The dial's error is not wrapped, because it is too old to classify this failure.
	return fmt.Errorf("%w (last %s: %s)", timeout, step, dialErr.Error())
}

// awaitDialError waits briefly for a first dial that is about to time out. The caller that has started
// that dial has almost the same deadline, and would otherwise just miss its error.
func (s *sender) awaitDialError(ctx context.Context) {
	var first *dialing
	s.mu.Lock()
	if s.redial.failed == nil && len(s.redial.dials) > 0 {
		first = s.redial.dials[0]
	}
	s.mu.Unlock()
	if first == nil || time.Since(first.since) < s.settings.ConnectTimeout-dialErrorGrace {
		return
	}

	select {
	case <-first.done:
	case <-time.After(dialErrorGrace):
	case <-ctx.Done():
	}
}
