package faults_test

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
)

// In the rollback operation, another owner holds a quorum, so every attempt fails and is rolled
// back. The replies to the rollback also identify the holder.
var rollback = &operation{
	name: "undo",
	variants: []variant{
		{name: "script", commands: onScript},
		{name: "every"},
		{name: "first", first: true},
		{name: "mid", mid: true},
	},
	play: func(r *run) {
		held := r.allNodes()[:r.need()]
		for _, node := range held {
			r.plant(node, r.key)
		}
		ttl := leaseTTL
		if r.fault.repeats { // a duplicate SET arrives after the rollback
			ttl = 5 * nodeTimeout
			r.duplicateLifetime = r.fault.lingers + ttl + ttl/100
		}
		want, limit := r.wantHeld(held)
		var lock *redlock.Lock
		var err error
		r.withFault(limit, "TryAcquire", func() { lock, err = r.client.TryAcquire(context.Background(), r.key, ttl) })
		r.checkLockOrError(lock, err)
		r.checkError("TryAcquire", err, want...)
		if errors.Is(err, redlock.ErrHeld) {
			var e *redlock.QuorumError
			assert.ErrorAs(r, err, &e)
			assert.Equal(r, "stranger", e.Holder())
		}
		r.checkNoKeysDuringFault()
		r.removeFault()
		r.checkNoKeysLeft()
		r.checkPlantedKeys()
		r.removePlanted(r.key)
	},
}

// wantHeld returns the allowed results and the time limit of an attempt while another owner holds
// the given nodes.
func (r *run) wantHeld(held []int) ([]error, time.Duration) {
	const (
		retryTime    = 3*nodeTimeout + 8*retryMax // time to retry until a possible holder was seen for nodeTimeout
		allTriesTime = 8*nodeTimeout + 7*retryMax // all eight tries and the pauses between them
	)
	set, script := r.effectOn("SET"), r.effectOn("EVALSHA")
	if r.variant.first { // the fault affects only the first command, which is the SET
		script = harmless
	}
	many := len(r.targets.nodes) > r.spare()
	visible := len(slices.DeleteFunc(slices.Clone(held), r.targets.has))
	switch {
	case visible == r.need():
		return []error{redlock.ErrHeld}, 2 * r.fault.delay // two round trips: SET and rollback
	case r.variant.mid && (set != harmless || script != harmless), r.fault.name == "cut" && r.variant.commands == nil:
		// The result depends on when the fault is removed, and on when the client notices that a
		// connection has ended.
		if visible > 0 && !many {
			return []error{redlock.ErrHeld}, retryTime
		}
		return []error{redlock.ErrHeld, redlock.ErrNoQuorum}, allTriesTime
	case many && set == refused && r.fault.Reply == "NOPERM":
		return []error{redlock.ErrNoQuorum}, 0
	case many && r.fault.endsConnections():
		// The client backs off before it reconnects, so it may never identify the holder.
		return []error{redlock.ErrHeld, redlock.ErrNoQuorum}, retryTime
	case set == silent && many && visible == 0: // no reachable node shows a possible holder
		if r.variant.first && r.retryFor > 0 { // a retry outlasts the fault
			return []error{redlock.ErrHeld}, r.retryFor
		}
		return []error{redlock.ErrNoQuorum}, r.retryBudget() + nodeTimeout
	case script == harmless && set == silent:
		return []error{redlock.ErrHeld}, retryTime
	case script == harmless && r.fault.endsConnections():
		return []error{redlock.ErrHeld}, firstRedial + retryMax
	case script == harmless:
		return []error{redlock.ErrHeld}, 2 * r.fault.delay // two round trips: SET and rollback
	case visible > 0 && r.fault.isConfig() && many:
		// The result depends on whether a node's error arrives before the attempt is decided.
		return []error{redlock.ErrHeld, redlock.ErrNoQuorum}, retryTime
	case visible > 0:
		return []error{redlock.ErrHeld}, retryTime
	case script == silent:
		return []error{redlock.ErrNoQuorum}, allTriesTime
	default:
		return []error{redlock.ErrNoQuorum}, r.retryBudget()
	}
}
