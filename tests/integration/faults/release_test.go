package faults_test

import (
	"context"
	"time"

	"github.com/stretchr/testify/assert"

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
		want := r.want(hit)
		if r.retryFor > 0 && r.fault.onlyDelays() { // a late reply can confirm a delete while the call retries
			want = append(want, nil)
		}
		r.checkError("Release", err, want...)
		if err == nil {
			assert.LessOrEqual(r, r.holders(lock, func() time.Duration { return 0 }), r.spare(), "nodes with the key")
		}
		r.checkError("Err", lock.Err(), redlock.ErrReleased)
		r.checkNoKeysDuringFault()
		r.removeFault()
		r.checkNoKeysLeft() // the client must delete the keys even if Release failed
		if err != nil {
			r.retryUntilSuccess("the release", func() error {
				err := lock.Release(context.Background())
				// If the reply to the first delete was lost, the missing key must not cause
				// ErrLost.
				r.checkError("Release", err, nil, redlock.ErrNoQuorum)
				return err
			})
		}
		r.checkError("Release once more", lock.Release(context.Background()), redlock.ErrReleased)
	},
}
