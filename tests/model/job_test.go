package model

import (
	"context"
	"slices"
	"sync/atomic"
	"time"
)

// modelJobLength outlasts the job's TTL, so that the job depends on keep-alive.
func modelJobLength(ttl time.Duration) time.Duration { return ttl * 3 / 2 }

// A modelJob is a scheduled job that all callers start at the same time. It covers early repairs,
// which modelCaller.run rarely needs, because its holds or its TTLs are too short.
type modelJob struct {
	world   *modelWorld
	started atomic.Bool
}

// start makes the call of one caller. Only the first holder has work to do.
func (j *modelJob) start(c *modelCaller) {
	r := c.rand
	call := &modelCall{
		caller: c.name, process: c.process.Load(), name: c.model.scenario.names[0], ttl: slices.Max(c.model.scenario.ttls()),
		do: true, timeout: time.Minute, skipHeld: r.chance(0.5),
	}
	time.Sleep(r.between(0, modelLatency/4))
	c.acquire(call, func(ctx context.Context) {
		if !j.started.Swap(true) {
			c.wait(ctx, call.hold, modelJobLength(call.ttl))
		}
	})
}

// injectFault fails the largest minority, from before the job's first renewal until after the job.
func (j *modelJob) injectFault() {
	w := j.world
	s, r := w.scenario, newModelRand(w.scenario.seed, "faults")
	failing := r.Perm(s.nodes)[s.quorum():]

	time.Sleep(r.between(0, modelLongestTTL/3))
	for _, i := range failing {
		w.failNode(i, r)
	}
	time.Sleep(modelJobLength(modelLongestTTL))
	for _, i := range failing {
		w.recoverNode(i)
	}
}
