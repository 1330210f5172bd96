package faults_test

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
)

var repair = &operation{
	name: "heal",
	variants: []variant{
		{name: "set", commands: onSet},
		{name: "released", commands: onSet}, // the lock is released during the repair
		{name: "every"},
		{name: "apart"}, // the key is lost on nodes that the fault does not affect
		{name: "lost"},  // the key is lost on too many nodes to leave a quorum
	},
	play: func(r *run) {
		const longer = 2 * leaseTTL
		lock := r.hold(leaseTTL)
		keyless := r.nodesLosingKey()
		r.remove(r.key, keyless...)
		want, limit := r.wantExtended(keyless)
		r.injectFault()
		var err error
		r.within(limit, "Extend", func() { err = lock.Extend(context.Background(), longer) })
		r.checkError("Extend", err, want...)
		r.checkFaultActed(r.affectedNodes(keyless))

		switch r.variant.name {
		case "released":
			r.releaseLock(lock)
			r.removeFault()
			return
		case "lost":
			r.removeFault()
			r.retryUntilSuccess("learning of the loss", func() error {
				if lock.Err() != nil || errors.Is(lock.Extend(context.Background(), longer), redlock.ErrLost) {
					return nil
				}
				return errors.New("held")
			})
			for _, node := range keyless {
				assert.Empty(r, r.look(node, r.key).value, "nobody gives node %d back a key that is lost", node)
			}
			r.checkError("release of a lost lock", lock.Release(context.Background()), redlock.ErrLost)
			r.markFinished()
			return
		}
		r.removeFault()
		r.retryUntilSuccess("healing", func() error {
			if err := lock.Extend(context.Background(), longer); err != nil {
				return err
			}
			if r.holders(lock, func() time.Duration { return 0 }) < r.n {
				return errors.New("not on every node")
			}
			return nil
		})
		r.checkValidity(lock, longer)
		r.releaseLock(lock)
		r.markFinished()
	},
}

// nodesLosingKey returns the nodes from which the test deletes the key.
func (r *run) nodesLosingKey() []int {
	inside := r.targets.nodes
	outside := slices.DeleteFunc(r.allNodes(), r.targets.has)
	switch r.variant.name {
	case "apart":
		return outside[:min(len(outside), r.spare())]
	case "lost":
		return append(outside, inside...)[:r.spare()+1]
	default:
		return inside[:min(len(inside), r.spare())]
	}
}

// affectedNodes returns the nodes on which the fault can act.
func (r *run) affectedNodes(keyless []int) []int {
	if r.variant.commands == nil || r.fault.isConnectionLevel() {
		return r.targets.nodes
	}
	return keyless // only these nodes receive a repair SET
}

// wantExtended returns the allowed results and the time limit of an extension after the given nodes
// have lost the key.
func (r *run) wantExtended(keyless []int) ([]error, time.Duration) {
	hit := r.effectOn("EVALSHA")
	yes, denied := 0, 0
	for node := range r.n {
		switch {
		case r.targets.has(node) && hit != harmless:
		case slices.Contains(keyless, node):
			denied++
		default:
			yes++
		}
	}
	switch {
	case yes >= r.need():
		return []error{nil}, r.fault.delay
	case denied > r.spare() && (hit == harmless || hit == silent):
		return []error{redlock.ErrLost}, r.fault.delay
	case denied > r.spare(): // node errors may end the round before all denials arrive
		return []error{redlock.ErrLost, redlock.ErrNoQuorum}, r.retryBudget()
	case hit == silent:
		return []error{redlock.ErrNoQuorum}, r.retryBudget() + nodeTimeout
	default:
		return []error{redlock.ErrNoQuorum}, r.retryBudget()
	}
}
