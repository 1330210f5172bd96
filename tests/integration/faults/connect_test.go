package faults_test

import (
	"context"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

var connect = &operation{
	name: "connect",
	variants: []variant{
		{name: "every"},
		{name: "first", first: true},
		{name: "mid", mid: true},
		{name: "cold"}, // an acquisition that has to connect first
	},
	play: func(r *run) {
		if r.variant.name == "cold" {
			r.acquireCold()
			return
		}
		var err error
		r.withFault(r.connectLimit(), "Connect", func() { err = r.client.Connect(context.Background()) })
		r.checkError("Connect", err, r.wantConnected()...)
		r.removeFault()
		limit := r.fault.delay
		switch {
		case r.variant.mid || r.variant.first: // some nodes may still be connecting
			limit = connectTimeout
		case r.fault.connecting == silent: // the last dial hangs, and a parallel dial starts after 1 s
			limit = time.Second
		case r.breaksQuorum(r.fault.connecting) && r.fault.connecting == broken:
			limit = firstRedial
		}
		r.within(limit, "Connect after the fault", func() { err = r.client.Connect(context.Background()) })
		r.checkError("Connect after the fault", err, nil)
	},
}

func (r *run) wantConnected() []error {
	e := r.fault.connecting
	switch {
	case !r.breaksQuorum(e), e == slow:
		return []error{nil}
	case e == silent && (r.variant.first || r.variant.mid): // the fault does not affect a second dial
		return []error{nil, redlock.ErrNoQuorum}
	case r.variant.mid && (r.fault.Kind == proxy.Hold || r.fault.Kind == proxy.Refuse || r.fault.Kind == proxy.Bandwidth || r.fault.Kind == proxy.Slice):
		return []error{nil, redlock.ErrNoQuorum} // the fault ends before the handshake does
	default:
		return []error{redlock.ErrNoQuorum}
	}
}

func (r *run) connectLimit() time.Duration {
	e := r.fault.connecting
	switch {
	case e == harmless && r.fault.Kind == proxy.Bandwidth:
		const handshakeBytes = 7000 // an upper bound; most of it is script sources
		return handshakeBytes * time.Second / time.Duration(r.fault.Rate)
	case !r.breaksQuorum(e):
		return 2 * r.fault.delay
	case e == slow:
		return 2 * longDelay // two delayed round trips: HELLO and SCRIPT LOAD
	case e == silent:
		return connectTimeout
	default:
		return 0
	}
}

func (r *run) acquireCold() {
	limit, want := r.connectLimit(), []error{nil}
	reached := r.fault.connecting == harmless || r.fault.connecting == slow
	if r.breaksQuorum(r.fault.command) || r.breaksQuorum(r.fault.connecting) {
		want = []error{redlock.ErrNoQuorum}
		if reached {
			limit += r.retryBudget()
		} else { // a failed wait for connections is part of the outage
			limit = max(limit, r.retryBudget())
		}
		if r.fault.command == silent {
			limit += nodeTimeout
		}
	} else if reached {
		limit += r.fault.delay
	}
	var lock *redlock.Lock
	var err error
	r.withFault(limit, "TryAcquire", func() { lock, err = r.client.TryAcquire(context.Background(), r.key, leaseTTL) })
	r.checkLockOrError(lock, err)
	r.checkError("TryAcquire", err, want...)
	if lock != nil {
		r.releaseLock(lock)
	}
	r.removeFault()
}
