package tests

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// promptly is the time that a call needs to finish its round and send its deletes.
const promptly = 2 * nodeTimeout

// effects lists the consequences of an interruption that the documentation allows.
type effects struct {
	outcomes []string // allowed values of redlock.Outcome for the call's error
	warnings []string // allowed warnings from LogTrace
	keys     bool     // keys may be left to expire
}

func (c *stepCase) allow(e effects) {
	a := &c.allowed
	a.outcomes, a.warnings, a.keys = append(a.outcomes, e.outcomes...), append(a.warnings, e.warnings...), a.keys || e.keys
}

var (
	cancelEffects = effects{outcomes: []string{"cancelled"}}
	closeEffects  = effects{outcomes: []string{"closed"}, warnings: []string{"lock lost", "release failed"}, keys: true}
	// A Shutdown whose context has ended closes the client, and may return a LeftError.
	abortEffects = effects{outcomes: []string{"closed", "expired"}, warnings: closeEffects.warnings, keys: true}
	pauseEffects = effects{
		outcomes: []string{"expired", "late", "no_quorum", "closed"},
		warnings: []string{"lock lost", "release failed", "lock not extended", "lock not acquired", "node in trouble"},
		keys:     true,
	}
)

// An interruption happens concurrently with a call.
type interruption struct {
	effects
	prepare func(*stepCase) (interrupt func())
	stops   bool // the interruption also ends a wait for a holder or for connections
	pauses  bool // it affects only a held lock, so it is tested without obstacles
}

var interruptions = map[string]interruption{
	"Shutdown": {stops: true, effects: effects{outcomes: []string{"closed", "released"}}, prepare: func(c *stepCase) func() {
		return c.checkShutdown
	}},
	"Close": {stops: true, effects: closeEffects, prepare: func(c *stepCase) func() {
		return func() { _ = c.client.Close() }
	}},
	"cancel": {stops: true, effects: cancelEffects, prepare: func(c *stepCase) func() {
		ctx, cancel := context.WithCancel(c.ctx)
		c.ctx = ctx
		return cancel
	}},
	"outer lock lost": {stops: true, effects: cancelEffects, prepare: func(c *stepCase) func() {
		nodes := redlocktest.Nodes(1)
		outer := mustAcquire(c.t, untrackedClient(c.t, nodes, nil), stepTTL) // Extend finds the loss
		c.ctx, _ = outer.Context(c.ctx)
		nodes[0].Forget()
		return func() { _ = outer.Extend(ctx, stepTTL) }
	}},
	"Release": {effects: effects{outcomes: []string{"released"}}, prepare: func(c *stepCase) func() {
		return func() {
			if held := c.handle.Load(); held != nil {
				_ = (*held).Release(ctx)
			}
		}
	}},
	"pause": {pauses: true, effects: pauseEffects, prepare: func(c *stepCase) func() {
		return func() {
			c.pause()
			c.stopped = time.Now().Add(stepMargin)
		}
	}},
	"pause and Close": {pauses: true, stops: true, effects: pauseEffects, prepare: func(c *stepCase) func() {
		return func() {
			c.pause()
			_ = c.client.Close()
		}
	}},
}

// pause moves the client's clock into the stop margin of a new lock, which is then lost
// although the nodes still have its keys.
func (c *stepCase) pause() {
	c.clock.Step(stepTTL - driftOf(stepTTL) - stepMargin)
	_ = c.lock.Err() // detects the loss without waiting for the timer
}

func TestEveryCallCanBeInterruptedAtEveryStep(t *testing.T) {
	t.Parallel()
	for callName, call := range stepCalls {
		for obstacleName, obstacle := range stepObstacles {
			if sampling.Quick() && obstacleName != "free" {
				continue
			}
			for name, how := range interruptions {
				if (obstacle.holder || obstacle.delays) && !call.acquires || how.pauses && obstacleName != "free" {
					continue
				}
				t.Run(callName+"/"+obstacleName+"/"+name, func(t *testing.T) { interruptEveryStep(t, call, obstacle, how) })
			}
		}
	}
}

// interruptEveryStep repeats the call with the interruption one step later each time, until the
// call finishes first. It reports the first step at which each check fails.
func interruptEveryStep(t *testing.T, call stepCall, obstacle stepObstacle, how interruption) {
	var reported sync.Map
	for at, reached := int64(1), true; reached; at += int64(sampling.Stride()) {
		report := func(problem string, detail error) {
			if _, known := reported.LoadOrStore(problem, true); !known {
				t.Errorf("step %d: %s (%v)", at, problem, detail)
			}
		}
		synctest.Test(t, func(t *testing.T) {
			c := newStepCase(t, report)
			c.at, c.interrupt = at, how.prepare(c)
			if call.setup != nil {
				call.setup(c)
			}
			time.Sleep(nodeTimeout) // lets the background work of the setup finish
			obstacle.make(c)
			reached = c.checkCall(call, obstacle, how) && c.count.Load() < stepLimit
			c.checkAftermath()
		})
	}
}

// checkCall makes the call and checks its result. It reports whether the call was interrupted.
func (c *stepCase) checkCall(call stepCall, obstacle stepObstacle, how interruption) (interrupted bool) {
	c.counting.Store(true)
	c.step()
	err := call.call(c)
	c.counting.Store(false)
	returned := time.Now()

	if interrupted = c.count.Load() >= c.at; interrupted {
		<-c.finished
		c.allow(how.effects)
		c.expect(!how.stops || c.isPrompt(*c.began.Load(), returned), "the call returned late", err)
	}
	if obstacle.holder && call.tries {
		c.allow(effects{outcomes: []string{"held"}})
	} else {
		c.allow(effects{outcomes: []string{"ok"}})
	}
	if c.ctx.Err() != nil {
		c.allow(call.cancelled)
		if errors.Is(err, c.ctx.Err()) {
			c.allow(effects{outcomes: []string{obstacle.outcome}})
			c.expect(call.closes || errors.Is(err, context.Cause(c.ctx)), "the error lacks the context's cause", err)
		}
	}
	outcome := redlock.Outcome(err)
	c.expect(slices.Contains(c.allowed.outcomes, outcome), "the outcome is "+outcome, err)
	c.expect(!call.runs || redlock.Ran(err) == c.worked.Load(), "Ran is wrong", err)
	if c.ticket != "" && err != nil && !slices.Contains(how.outcomes, "expired") {
		c.checkTicket(err)
	}
	return interrupted
}

// checkTicket checks that err wraps ErrLost if, and only if, Resume has begun to exchange the
// ticket. The ticket is then used up, unless Close stopped the requests before they reached the
// nodes.
func (c *stepCase) checkTicket(err error) {
	time.Sleep(promptly)
	lost, valid := errors.Is(err, redlock.ErrLost), c.holding(c.lock) >= c.client.Quorum()
	c.expect(!lost || c.exchanged.Load() && (!valid || c.allowed.keys), "a valid ticket is reported as lost", err)
	c.expect(lost || !c.exchanged.Load(), "a ticket that is used up is reported as valid", err)
}

// isPrompt reports whether an operation that began or was interrupted at start has ended in
// time. The keys of a lock that was used cannot be deleted until an outage is over.
func (c *stepCase) isPrompt(start, end time.Time) bool {
	if c.worked.Load() && c.cleared.After(start) {
		start = c.cleared
	}
	return end.Sub(start) <= promptly
}

// checkShutdown calls Shutdown, which may find that the client is already closed.
func (c *stepCase) checkShutdown() {
	start := time.Now()
	if c.stopped.After(start) {
		start = c.stopped
	}
	err := c.client.Shutdown(ctx)
	c.expect(c.isPrompt(start, time.Now()), "Shutdown returned late", err)
	c.expect(err == nil || errors.Is(err, redlock.ErrClosed), "Shutdown failed", err)
}

// checkAftermath shuts the client down, and checks the remaining keys, the warnings and the trace.
func (c *stepCase) checkAftermath() {
	c.checkShutdown()
	time.Sleep(stepWait + promptly)
	for _, n := range c.nodes {
		for _, name := range stepNames {
			if value, _, found := n.Get(name); strings.HasSuffix(value, node.MarkSuffix) {
				c.expect(c.worked.Load(), "a job that never ran has left a marker", nil)
			} else {
				c.expect(!found || c.allowed.keys || c.detached, "a key is left", nil)
			}
		}
	}
	for _, message := range c.warnings.all() {
		c.expect(slices.Contains(c.allowed.warnings, message), "false warning: "+message, nil)
	}
	c.expect(c.open.Load() == 0, "the trace lacks the end of an acquisition or a lock", nil)
}
