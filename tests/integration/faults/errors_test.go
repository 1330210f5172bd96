package faults_test

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

var classes = []error{
	redlock.ErrHeld, redlock.ErrSplit, redlock.ErrNoQuorum, redlock.ErrLost, redlock.ErrReleased, redlock.ErrInvalid, redlock.ErrClosed,
	context.Canceled, context.DeadlineExceeded,
}

// checkError checks that err matches exactly one of the sentinel errors in classes, and that the
// caller allows this sentinel. An allowed value of nil permits success.
func (r *run) checkError(what string, err error, allowed ...error) {
	var found []error
	for _, class := range classes {
		if errors.Is(err, class) {
			found = append(found, class)
		}
	}
	switch {
	case err == nil && slices.Contains(allowed, nil):
	case len(found) == 1 && slices.Contains(allowed, found[0]):
	case len(found) <= 1 && r.stallCanCause(err, allowed):
		r.timing.Errorf("%s: %v, want one of %v", what, err, allowed)
	default:
		r.Errorf("%s: %v, want one of %v", what, err, allowed)
	}
	r.checkQuorumError(err)
}

// stallCanCause reports whether a correct client can return err, instead of one of the
// allowed classes, when the machine stalls.
func (r *run) stallCanCause(err error, allowed []error) bool {
	switch {
	case slices.Contains(allowed, redlock.ErrReleased): // ErrReleased does not depend on any reply
		return false
	case err == nil:
		// A delayed reply can arrive before an overdue timeout fires, and a brief fault can miss
		// its command. Neither explains success if the client's key cannot be on a quorum.
		noMajority := r.op.name == "undo" || r.variant.name == "lost"
		return !noMajority && (r.fault.lingers > 0 || r.variant.mid || r.variant.first)
	case errors.Is(err, redlock.ErrLost):
		return r.mayHaveExpired()
	default: // replies or rollbacks were late
		return errors.Is(err, redlock.ErrNoQuorum) || errors.Is(err, redlock.ErrHeld) || errors.Is(err, redlock.ErrSplit)
	}
}

// mayHaveExpired reports whether the cell has run long enough for its lock to expire.
func (r *run) mayHaveExpired() bool {
	return r.op.name == "keep-alive" || time.Since(r.began) > leaseTTL-time.Second
}

// checkQuorumError checks that a QuorumError has the right quorum size and lists the nodes in
// order.
func (r *run) checkQuorumError(err error) {
	var e *redlock.QuorumError
	if !errors.As(err, &e) || e.Nodes == nil {
		return
	}
	assert.Equal(r, r.need(), e.Need)
	if assert.Len(r, e.Nodes, r.n) {
		for i, n := range e.Nodes {
			assert.Equal(r, r.nodes[i].String(), n.Node)
		}
	}
}

// checkLockOrError checks that exactly one of lock and err is nil.
func (r *run) checkLockOrError(lock *redlock.Lock, err error) {
	if (lock == nil) == (err == nil) {
		r.Errorf("a lock or an error, not %v and %v", lock, err)
	}
}

// want returns the allowed results of an operation whose commands suffer the effect e.
func (r *run) want(e effect) []error {
	switch {
	case !r.breaksQuorum(e):
		return []error{nil}
	case r.retryBudget() > 0 && (r.variant.first || r.variant.mid): // a retry outlasts the fault
		return []error{nil}
	case r.variant.mid && r.fault.reversible():
		return []error{nil, redlock.ErrNoQuorum}
	default:
		return []error{redlock.ErrNoQuorum}
	}
}

// limit returns the time limit for an operation whose commands suffer the effect e.
func (r *run) limit(e effect) time.Duration {
	switch {
	case !r.breaksQuorum(e):
		return r.fault.delay // the client does not wait for a minority
	case e == silent || r.variant.mid && r.fault.reversible():
		return r.retryBudget() + nodeTimeout
	default:
		return r.retryBudget()
	}
}

// retryBudget returns how much time the retries may add to a call without a quorum.
func (r *run) retryBudget() time.Duration {
	switch {
	case r.retryFor == 0 || !r.fault.isRetried():
		return 0
	case r.fault.command == broken || r.fault.Kind == proxy.Refuse || r.fault.endsConnections():
		return r.retryFor + nodeTimeout // the last try may wait for a dial, which backs off after repeated failures
	default:
		return r.retryFor
	}
}
