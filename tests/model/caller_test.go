package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
)

// A modelCall holds the arguments of one acquisition.
type modelCall struct {
	caller  string
	process *modelProcess
	name    string
	ttl     time.Duration
	try, do bool
	timeout time.Duration // timeout of the call's context

	polling, skipHeld  bool
	releaseOnShutdown  bool
	minHold, waitLimit time.Duration
	keepAlive          redlock.KeepAliveOptions

	began time.Duration
	hold  *modelHold // set by Trace.AcquireDone
}

// modelCallKey is the context key by which trace hooks find the modelCall.
type modelCallKey struct{}

func (c *modelCall) method() string {
	switch {
	case c.try && c.do:
		return "TryDo"
	case c.do:
		return "Do"
	case c.try:
		return "TryAcquire"
	default:
		return "Acquire"
	}
}

func (c *modelCall) String() string {
	return fmt.Sprintf("%s(%q, %v) on %s: timeout %v, WaitLimit %v, Polling %t, SkipHeld %t, MinHold %v, KeepAlive %+v, ReleaseOnShutdown %t",
		c.method(), c.name, c.ttl, c.process.name, c.timeout, c.waitLimit, c.polling, c.skipHeld, c.minHold, c.keepAlive, c.releaseOnShutdown)
}

// apply is the call's redlock.CallOption.
func (c *modelCall) apply(o *redlock.Options) {
	o.Polling, o.ReleaseOnShutdown, o.KeepAlive = c.polling, c.releaseOnShutdown, c.keepAlive
	o.MinHold, o.WaitLimit, o.SkipHeld = c.minHold, c.waitLimit, c.skipHeld
}

// limit returns how long the call may wait.
func (c *modelCall) limit() time.Duration { return min(c.timeout, cmp.Or(c.waitLimit, c.timeout)) }

func (c *modelCall) capped() bool { return c.keepAlive.MaxCount > 0 || c.keepAlive.MaxHold > 0 }

// A modelCaller is one goroutine of an application. It acquires locks, works and releases.
type modelCaller struct {
	name    string
	log     *modelLog
	model   *lockModel
	process *atomic.Pointer[modelProcess]
	rand    modelRand
}

func (c *modelCaller) run() {
	for c.log.now() < modelLength {
		r := newModelRand(c.rand.Uint64(), c.name) // a stream per call keeps later calls independent of results
		time.Sleep(r.between(0, modelPick(r, time.Millisecond, 30*time.Millisecond, 150*time.Millisecond)))
		call := c.drawCall(r)
		c.acquire(call, func(ctx context.Context) { c.work(ctx, call.hold, r) })
	}
	// Faults end at modelLength, so from now on every caller must get the lock.
	call := &modelCall{caller: c.name, process: c.process.Load(), name: c.model.scenario.names[0], ttl: modelGuard, timeout: 2 * time.Minute}
	c.acquire(call, func(context.Context) {})
	if call.hold == nil {
		c.log.failf("progress", "%s did not get the lock after all faults had ended", c.name)
	}
}

// request makes one short call with a time limit, like the HTTP handler of docs/usage.md.
func (c *modelCaller) request() {
	s, r := c.model.scenario, c.rand
	call := &modelCall{caller: c.name, process: c.process.Load(), name: s.names[0], ttl: slices.Max(s.ttls()), do: true}
	call.timeout = r.between(modelSettle, 400*time.Millisecond)
	if r.chance(0.5) {
		call.waitLimit = call.timeout
		call.timeout = time.Minute
	}

	c.log.count("request")
	c.acquire(call, func(ctx context.Context) { c.wait(ctx, call.hold, r.between(0, 10*time.Millisecond)) })
}

func (c *modelCaller) drawCall(r modelRand) *modelCall {
	call := &modelCall{
		caller: c.name, process: c.process.Load(), name: modelPick(r, c.model.scenario.names...), ttl: modelPick(r, c.model.scenario.ttls()...),
		try: r.chance(0.2), do: r.chance(0.3), polling: r.chance(0.08), releaseOnShutdown: r.chance(0.4),
		timeout: r.between(0, modelPick(r, 4*modelLatency, 300*time.Millisecond, 5*time.Second, 5*time.Second, 5*time.Second)),
	}
	call.skipHeld = !call.try && r.chance(0.15)
	if r.chance(0.15) {
		call.minHold = r.between(0, 200*time.Millisecond) // may exceed the TTL
	}
	if r.chance(0.1) {
		call.waitLimit = r.between(0, 300*time.Millisecond)
	}
	if call.ttl < modelLongestTTL { // with the longest TTL, reaching a cap would take most of the run
		switch r.IntN(3) {
		case 0:
			call.keepAlive.MaxCount = 1 + r.IntN(2)
		case 1:
			call.keepAlive.MaxHold = r.between(call.ttl/2, 2*call.ttl)
		}
	}
	return call
}

// acquire makes the call, and if it succeeds runs work and releases the lock.
func (c *modelCaller) acquire(call *modelCall, work func(context.Context)) {
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), modelCallKey{}, call), call.timeout)
	defer cancel()
	c.log.printf("%s: %v", c.name, call)
	call.began = c.log.now()
	if call.do {
		c.do(ctx, call, work)
		return
	}
	acquire := call.process.Acquire
	if call.try {
		acquire = call.process.TryAcquire
	}
	lock, err := acquire(ctx, call.name, call.ttl, call.apply)
	if (lock == nil) == (err == nil) {
		c.log.failf("result", "%s got lock %v and error %v", c.name, lock, err)
	}
	if err != nil {
		c.model.checkRefusal(ctx, call, err)
		return
	}
	c.model.granted(call.hold, lock)
	held, stop := lock.Context(context.Background())
	defer stop()
	work(held)
	c.release(ctx, call.hold)
	<-held.Done() // a hang fails the progress check
	if cause := context.Cause(held); !errors.Is(cause, lock.Err()) {
		c.log.failf("state", "the context of %v has cause %v after Release", call.hold, cause)
	}
}

func (c *modelCaller) do(ctx context.Context, call *modelCall, work func(context.Context)) {
	do := call.process.Do
	if call.try {
		do = call.process.TryDo
	}
	var ran bool
	var lost error
	var returned time.Duration
	err := do(ctx, call.name, call.ttl, func(ctx context.Context, lock *redlock.Lock) error {
		ran = true
		c.model.granted(call.hold, lock)
		c.model.keptAlive(call.hold)
		work(ctx)
		lost, returned = c.model.observe(call.hold), c.log.now()
		c.model.releasing(call.hold)
		return nil
	}, call.apply)
	switch {
	case ran != redlock.Ran(err):
		c.log.failf("result", "%s: the function ran: %t, but Do returned %v", c.name, ran, err)
	case !ran:
		c.model.checkRefusal(ctx, call, err)
	case errors.Is(lost, redlock.ErrLost) && !errors.Is(err, redlock.ErrLost),
		err != nil && !errors.Is(call.hold.lock.Err(), redlock.ErrLost) && !c.model.hasLostQuorum(call.hold):
		c.log.failf("result", "%v ended with %v, but Do returned %v", call.hold, call.hold.lock.Err(), err)
	case c.model.observe(call.hold) == nil:
		c.log.failf("state", "%v is held after Do returned", call.hold)
	default:
		c.model.checkLossReported("Do", call.hold, returned, err)
	}
}

// work holds the lock for a while and extends it. ctx ends when the lock does.
func (c *modelCaller) work(ctx context.Context, h *modelHold, r modelRand) {
	call := h.call
	keepsAlive := call.do
	if !call.do && r.chance(0.4) {
		err := h.lock.KeepAlive(redlock.KeepAliveOptions{})
		c.log.printf("%v: KeepAlive returned %v", h, err)
		if keepsAlive = err == nil; keepsAlive {
			c.model.keptAlive(h)
		} else if h.lock.Err() == nil {
			c.log.failf("result", "KeepAlive of %v, which is held, returned %v", h, err)
		}
	}
	extendedTo := call.ttl
	for range r.IntN(3) {
		if r.chance(0.6) {
			ttl := modelPick(r, 60*time.Millisecond, call.ttl, 2*call.ttl)
			extendedTo = max(extendedTo, ttl)
			c.extend(h, ttl, r.between(0, modelPick(r, 2*modelLatency, time.Second, time.Second)))
		}
		c.wait(ctx, h, r.between(0, 20*time.Millisecond))
	}
	switch {
	case extendedTo > 400*time.Millisecond || !r.chance(0.25):
	case keepsAlive && !call.capped():
		c.wait(ctx, h, r.between(call.ttl, 2*call.ttl))
	default: // work until the lock is lost, and sometimes past its deadline
		c.wait(ctx, h, 4*extendedTo)
		time.Sleep(r.between(0, 2*modelStopMargin))
	}
}

// wait sleeps for d or until ctx ends, and then checks the lock's state.
func (c *modelCaller) wait(ctx context.Context, h *modelHold, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	_ = c.model.observe(h)
}

func (c *modelCaller) extend(h *modelHold, ttl, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	before := c.model.snapshot(h)
	c.log.printf("%v: Extend(%v) within %v", h, ttl, timeout)
	err := h.lock.Extend(ctx, ttl)
	c.model.checkExtend(ctx, h, ttl, before, err)
}

// release releases the lock and checks the result. ctx is the context of the acquisition and may
// have ended, which must not stop Release.
func (c *modelCaller) release(ctx context.Context, h *modelHold) {
	before := c.model.snapshot(h)
	c.model.releasing(h)
	c.model.setReleaseEnd(h, time.Hour)
	err := h.lock.Release(ctx)
	c.model.setReleaseEnd(h, c.model.log.now())
	c.log.printf("%v: Release returned %v", h, err)
	c.model.checkRelease(h, before, err)
	if err != nil {
		return
	}
	if err := h.lock.Release(ctx); !errors.Is(err, redlock.ErrReleased) {
		c.log.failf("result", "the second Release of %v returned %v", h, err)
	}
}
