package worker

import (
	"context"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// do acquires a lock with Do or TryDo, and works on the store in the callback.
func (c *Client) do(dice seeded.Dice) {
	a := c.beginCall(dice)
	defer a.end()
	run := c.client.Do
	if a.try {
		run = c.client.TryDo
	}
	k := c.limits(dice)
	a.options = append(a.options, func(o *redlock.Options) { o.KeepAlive = k })
	var h *heldLock
	err := run(a.ctx, a.name, a.ttl, func(ctx context.Context, lock *redlock.Lock) error {
		h = c.granted(lock, a.call)
		c.makeReady()
		c.renews(h, k)
		valid, cancel := lock.Context(context.WithoutCancel(ctx)) // ignore the deadline of the acquire call
		defer cancel()
		defer context.AfterFunc(valid, func() { c.checkLoss(h) })()
		c.update(h, dice, dice.ForText("hold").In(c.run.Plan.Traffic.Hold.Ends()), false)
		c.raise(h)
		c.checkLoss(h)
		c.endHold(h, history.Release)
		return nil
	}, a.options...)
	if h == nil {
		c.makeReady()
		c.refused(a, err)
		return
	}
	c.markEnded(h)
	class, _ := classOf(err)
	time.Sleep(dice.ForText("released").In(jitter.Ends())) // keep the event order deterministic; see releaseOnce
	c.record(history.Event{Kind: history.Released, Name: a.name, Token: h.lock.Token(), Class: class})
}

// limits returns random keep-alive limits: MaxCount, MaxHold or none.
func (c *Client) limits(dice seeded.Dice) (k redlock.KeepAliveOptions) {
	if !dice.ForText("limits").Chance(c.run.Plan.Traffic.Limits) {
		return k
	}
	if dice.ForText("count").Chance(0.3) {
		k.MaxCount = 1 + dice.ForText("counted").Int(3)
		return k
	}
	most := c.run.Plan.MaxTTL()
	k.MaxHold = dice.ForText("most").In(most, 2*most)
	return k
}

// renews records that the lock is kept alive from now on.
func (c *Client) renews(h *heldLock, k redlock.KeepAliveOptions) {
	e := history.Event{Kind: history.Renews, Name: h.lock.Name(), Token: h.lock.Token(), Count: k.MaxCount}
	if k.MaxHold > 0 {
		e.Until = c.run.Log.Now() + time.Duration(float64(k.MaxHold)/c.run.Cluster.ClientRate(c.number))
	}
	c.record(e)
}
