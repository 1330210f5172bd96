package testbed

import (
	"sync"
	"testing"
	"time"
)

const (
	stallPoll = 5 * time.Millisecond
	minStall  = 20 * time.Millisecond // shorter delays are ordinary scheduling
)

// Stalls returns a function that reports the total time since the call for which this
// process was not scheduled. It measures until the test ends.
//
// Package soak uses it to mark a run as inconclusive. Do not use it to extend a time limit.
func Stalls(tb testing.TB) (stalled func() time.Duration) {
	var (
		mu    sync.Mutex
		total time.Duration
		last  = time.Now()
	)
	// The caller also takes a sample, because after a stall it may run before the poller.
	stalled = func() time.Duration {
		mu.Lock()
		defer mu.Unlock()
		now := time.Now()
		if late := now.Sub(last) - stallPoll; late >= minStall {
			total += late
		}
		last = now
		return total
	}
	stop := make(chan struct{})
	tb.Cleanup(func() { close(stop) })
	go func() {
		for poll := time.Tick(stallPoll); ; stalled() {
			select {
			case <-poll:
			case <-stop:
				return
			}
		}
	}()
	return stalled
}
