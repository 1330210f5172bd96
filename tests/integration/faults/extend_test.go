package faults_test

import (
	"context"

	"github.com/stretchr/testify/assert"
)

var extend = &operation{
	name: "extend",
	variants: []variant{
		{name: "script", commands: onScript},
		{name: "every"},
		{name: "first", first: true},
		{name: "mid", mid: true},
	},
	play: func(r *run) {
		const longer = 2 * leaseTTL
		lock := r.hold(leaseTTL)
		hit := r.effectOn("EVALSHA")
		before := lock.Remaining()
		var err error
		r.withFault(r.limit(hit), "Extend", func() { err = lock.Extend(context.Background(), longer) })
		r.checkError("Extend", err, r.want(hit)...)
		if err == nil {
			assert.Greater(r.timing, lock.Remaining(), leaseTTL, "extended")
			r.checkValidity(lock, longer)
		} else {
			assert.LessOrEqual(r, lock.Remaining(), before, "not extended")
			r.checkValidity(lock, leaseTTL)
		}
		r.removeFault()
		r.retryUntilSuccess("an extension", func() error { return lock.Extend(context.Background(), longer) })
		r.checkValidity(lock, longer)
		r.releaseLock(lock)
		r.markFinished()
	},
}
