package faults_test

import (
	"context"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

var keepAlive = &operation{
	name: "keep-alive",
	variants: []variant{
		{name: "script", commands: onScript},
		{name: "every"},
		{name: "first", first: true},
		{name: "mid", mid: true},
	},
	play: func(r *run) {
		const (
			ttl    = 2 * time.Second
			margin = ttl / 10
			every  = ttl / 10
		)
		lock := r.hold(ttl)
		hit := r.effectOn("EVALSHA")
		r.injectFault()
		require.NoError(r.timing, lock.KeepAlive(redlock.KeepAliveOptions{Every: every}))
		switch {
		case !r.breaksQuorum(hit):
			r.soon(lock.Remaining()-margin, "two extensions", func() bool {
				succeeded, _ := r.traced.extensions()
				return succeeded >= 2
			})
			r.checkFaultActed(r.targets.nodes)
			_, failed := r.traced.extensions()
			assert.Zero(r.timing, failed, "failed extensions")
		case r.variant.first || r.variant.mid:
			r.checkFaultActed(r.targets.nodes)
			if r.variant.mid {
				r.removeFault()
			}
			r.soon(lock.Remaining(), "an extension after the fault", func() bool {
				succeeded, _ := r.traced.extensions()
				return succeeded >= 1
			})
		default:
			r.within(lock.Remaining()-margin, "loss", func() { <-lock.Done() })
			r.checkFaultActed(r.targets.nodes)
			assert.LessOrEqual(r, lock.Remaining(), margin, "left when it is lost")
			assert.ErrorIs(r, lock.Err(), redlock.ErrLost)
			assert.ErrorIs(r.timing, lock.Err(), redlock.ErrNoQuorum, "the reason")
			succeeded, failed := r.traced.extensions()
			if succeeded > 0 {
				r.checkError("an extension during the fault", nil, redlock.ErrNoQuorum)
			}
			if hit != silent { // after a timeout, the retry waits for connections until the lock is lost
				assert.GreaterOrEqual(r.timing, failed, 2, "it is tried again")
			}
			assert.GreaterOrEqual(r.timing, failed, 1)
			r.removeFault()
			r.checkError("release of a lost lock", lock.Release(context.Background()), nil, redlock.ErrLost, redlock.ErrNoQuorum)
			r.markFinished()
			return
		}
		r.checkValidity(lock, ttl)
		r.removeFault()
		r.releaseLock(lock)
		r.markFinished()
	},
}
