package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// A setCall is one call for several names. Trace hooks find it in their context.
type setCall struct {
	*callArgs            // the arguments that all names share
	members   []callArgs // one for each name
	names     []string   // as passed to the library: in random order, sometimes with a duplicate

	held    atomic.Int32 // number of locks that the library currently holds for the call
	waited  atomic.Bool  // the WaitsHolding event has been recorded
	granted atomic.Bool  // the library has returned the set
}

type setCallKey struct{}

// setTrace returns hooks that follow the locks that a call holds before it returns its set.
func (c *Client) setTrace() *redlock.Trace {
	if c.run.Plan.Traffic.Sets == 0 {
		return nil
	}
	return &redlock.Trace{
		AcquireDone: func(ctx context.Context, i redlock.AcquireDoneInfo) {
			if s, ok := ctx.Value(setCallKey{}).(*setCall); ok && i.Err == nil {
				s.held.Add(1)
			}
		},
		Wait: func(ctx context.Context, i redlock.WaitInfo) {
			if s, ok := ctx.Value(setCallKey{}).(*setCall); ok && !s.try && s.held.Load() > 0 && !s.waited.Swap(true) {
				c.record(history.Event{Kind: history.WaitsHolding, Name: i.Name, Set: s.set})
			}
		},
		Ended: func(ctx context.Context, i redlock.EndedInfo) {
			if s, ok := ctx.Value(setCallKey{}).(*setCall); ok {
				s.held.Add(-1)
				if errors.Is(i.Err, redlock.ErrLost) && !s.granted.Load() {
					c.record(history.Event{Kind: history.Lapsed, Name: i.Name, Token: i.Token, TTL: s.ttl, Set: s.set})
				}
			}
		},
	}
}

// beginSetCall draws a call for two or more names, and records that it begins.
func (c *Client) beginSetCall(dice seeded.Dice) *setCall {
	p := c.run.Plan
	s := &setCall{callArgs: c.draw(dice, dice.ForText("try").Chance(p.Traffic.Try)), names: p.LockNames()}
	s.ctx = context.WithValue(s.ctx, setCallKey{}, s)
	order := dice.ForText("order")
	slices.SortFunc(s.names, func(a, b string) int { return cmp.Compare(order.ForText(a), order.ForText(b)) })
	s.names = s.names[:2+dice.ForText("size").Int(p.Names-1)]
	for _, name := range s.names {
		s.name, s.call = name, c.run.Log.NextCall()
		s.set = cmp.Or(s.set, s.call)
		s.members = append(s.members, *s.callArgs)
		c.begin(s.callArgs)
	}
	if dice.ForText("duplicate").Chance(0.1) {
		s.names = append(s.names, s.names[0])
	}
	return s
}

// workOnSet acquires several names, works under them and releases them.
func (c *Client) workOnSet(dice seeded.Dice) {
	s := c.beginSetCall(dice)
	defer s.end()
	var held []*heldLock
	var err error
	if dice.ForText("do").Chance(0.4) {
		run := c.client.DoAll
		if s.try {
			run = c.client.TryDoAll
		}
		err = run(s.ctx, s.names, s.ttl, func(_ context.Context, set *redlock.LockSet) error {
			held = c.holdSet(s, set, dice, true)
			return nil
		}, s.options...)
	} else {
		acquire := c.client.AcquireAll
		if s.try {
			acquire = c.client.TryAcquireAll
		}
		var set *redlock.LockSet
		if set, err = acquire(s.ctx, s.names, s.ttl, s.options...); err == nil {
			keptAlive := dice.ForText("alive").Chance(c.run.Plan.Traffic.KeepAlive) && set.KeepAlive(redlock.KeepAliveOptions{}) == nil
			held = c.holdSet(s, set, dice, keptAlive)
			_ = set.Release(context.WithoutCancel(c.ctx)) // the check for leaked keys detects a failed release
		}
	}
	if held == nil {
		c.makeReady()
		c.refusedSet(s, err)
		return
	}
	time.Sleep(dice.ForText("released").In(jitter.Ends())) // keep the event order deterministic; see releaseOnce
	for _, h := range held {
		c.markEnded(h)
		c.record(history.Event{Kind: history.Released, Name: h.lock.Name(), Token: h.lock.Token()})
	}
}

// holdSet works under each lock of the set in turn, and may detach one lock. It records a Release
// event for each remaining lock and returns those locks, which the caller must release.
func (c *Client) holdSet(s *setCall, set *redlock.LockSet, dice seeded.Dice, keptAlive bool) (held []*heldLock) {
	s.granted.Store(true)
	for _, a := range s.members {
		h := c.granted(set.Lock(a.name), a.call)
		if keptAlive {
			c.renews(h, redlock.KeepAliveOptions{})
		}
		valid, cancel := h.lock.Context(context.Background())
		defer cancel()
		defer context.AfterFunc(valid, func() { c.checkLoss(h) })()
		held = append(held, h)
	}
	c.record(history.Event{Kind: history.HoldsAll, Set: s.set})
	c.makeReady()
	traffic := &c.run.Plan.Traffic
	if !keptAlive && dice.ForText("extend").Chance(traffic.Extend) {
		_ = set.Extend(c.ctx, s.ttl) // Trace.Extended records the new deadlines
	}
	length := dice.ForText("hold").In(traffic.Hold.Ends()) / time.Duration(len(held))
	for i, h := range held {
		c.update(h, dice.For(uint64(i)), length, false)
		c.raise(h)
	}
	if dice.ForText("detach").Chance(traffic.Detach) && c.detach(held[0], dice.ForText("ticket")) {
		held = held[1:]
	}
	for _, h := range held {
		c.checkLoss(h)
	}
	for _, h := range held { // after checkLoss, which blocks while the client is paused
		c.endHold(h, history.Release)
	}
	return held
}

// refusedSet records the failure for each name of the call.
func (c *Client) refusedSet(s *setCall, err error) {
	var q *redlock.QuorumError
	for i := range s.members {
		e := c.failure(&s.members[i], err)
		if errors.As(err, &q) && q.Name != e.Name {
			e.Class, e.Holder = history.Sibling, ""
		}
		e.Count = int(s.held.Load())
		c.record(e)
	}
}
