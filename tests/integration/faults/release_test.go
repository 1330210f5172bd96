package faults_test

import (
	"context"

	"github.com/quorumlock/redlock"
)

var release = &operation{
	name: "release",
	variants: []variant{
		{name: "script", commands: onScript},
		{name: "every"},
		{name: "first", first: true},
		{name: "mid", mid: true},
	},
	play: func(r *run) {
		lock := r.hold(leaseTTL)
		hit := r.effectOn("EVALSHA")
		var err error
		r.withFault(r.limit(hit), "Release", func() { err = lock.Release(context.Background()) })
		r.checkError("Release", err, r.want(hit)...)
		r.checkError("Err", lock.Err(), redlock.ErrReleased)
		r.removeFault()
		r.checkNoKeysLeft() // by itself, confirmed or not
		if err != nil {
			r.retryUntilSuccess("the release", func() error {
				err := lock.Release(context.Background())
				// A lost answer to our own delete is never a loss.
				r.checkError("Release", err, nil, redlock.ErrNoQuorum)
				return err
			})
		}
		r.checkError("Release once more", lock.Release(context.Background()), redlock.ErrReleased)
	},
}
