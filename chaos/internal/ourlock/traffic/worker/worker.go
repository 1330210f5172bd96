package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
	"github.com/quorumlock/redlock/internal/wait"
)

// jitter is the range of tiny delays that separate otherwise simultaneous actions, so that a
// simulation runs them in the same order every time.
var jitter = plan.Span{Min: 1, Max: time.Microsecond}

// work acquires locks and works under them until the end of the round.
func (c *Client) work(worker int) {
	dice := c.dice().For(uint64(worker))
	traffic := &c.run.Plan.Traffic
	late := time.Duration(c.number-1) * dice.ForText("stagger").In(traffic.Stagger.Ends())
	if c.incarnation > 0 {
		late = 0
	}
	if worker == 1 {
		defer c.makeReady()
	} else { // wait for worker 1 to connect, or all workers would wake at the same instant
		select {
		case <-c.ready:
		case <-c.ctx.Done():
			return
		}
	}
	offset := time.Duration((worker-1)*c.run.Plan.Clients+c.number-1) * 2 * jitter.Max // twice the jitter, because two jitters precede the first call
	if !c.sleep(late + offset + dice.ForText("start").In(jitter.Ends())) {
		return
	}
	for i := uint64(1); !c.run.Over.Load(); i++ {
		once := dice.For(i)
		if beat := traffic.Beat; beat > 0 && !c.sleep(beat-c.run.Log.Now()%beat) {
			return
		}
		if !c.sleep(once.ForText("think").In(traffic.Think.Ends()) + once.ForText("instant").In(jitter.Ends())) {
			return
		}
		c.gate().pass()
		if once.ForText("set").Chance(traffic.Sets) {
			c.workOnSet(once)
			continue
		}
		if once.ForText("do").Chance(traffic.Do) {
			c.do(once)
			continue
		}
		h := c.acquire(once)
		if worker == 1 {
			c.makeReady()
		}
		if h != nil {
			c.hold(h, once)
		}
	}
}

// sleep waits for d. It returns false if the client stops first.
func (c *Client) sleep(d time.Duration) bool { return wait.For(c.ctx, d) == nil }

// acquire calls Acquire or TryAcquire once, and returns nil if the call failed.
func (c *Client) acquire(dice seeded.Dice) *heldLock {
	a := c.beginCall(dice)
	defer a.end()
	acquire := c.client.Acquire
	if a.try {
		acquire = c.client.TryAcquire
	}
	lock, err := acquire(a.ctx, a.name, a.ttl, a.options...)
	if (lock == nil) == (err == nil) {
		panic(fmt.Sprintf("acquire returned lock %v and error %v", lock, err))
	}
	if err != nil {
		c.refused(a, err)
		return nil
	}
	return c.granted(lock, a.call)
}

// hold works under a lock, and then releases, detaches or abandons it.
func (c *Client) hold(h *heldLock, dice seeded.Dice) {
	traffic := &c.run.Plan.Traffic
	valid, cancel := h.lock.Context(context.Background())
	defer cancel()
	defer context.AfterFunc(valid, func() { c.checkLoss(h) })()
	var second sync.WaitGroup
	defer second.Wait()
	hasSecond := dice.ForText("second").Chance(traffic.Second)
	if hasSecond {
		second.Go(func() { c.extendAndRelease(h, dice.ForText("assist")) })
	}
	length := dice.ForText("hold").In(traffic.Hold.Ends())
	keepsAlive := dice.ForText("alive").Chance(traffic.KeepAlive)
	if keepsAlive {
		k := redlock.KeepAliveOptions{}
		if !hasSecond { // a second goroutine would extend the lock beyond the limits
			k = c.limits(dice)
		}
		c.keepAlive(h, k)
	}
	c.update(h, dice, length, !keepsAlive && dice.ForText("extend").Chance(traffic.Extend))
	c.raise(h)
	if !keepsAlive && dice.ForText("abandon").Chance(traffic.Abandon) {
		c.abandon(h)
		return
	}
	c.checkLoss(h)
	if dice.ForText("detach").Chance(traffic.Detach) && c.detach(h, dice.ForText("ticket")) {
		return
	}
	c.endHold(h, history.Release)
	c.release(h)
}

// release releases the lock, even if it is lost, and retries once if no quorum confirmed the
// release.
func (c *Client) release(h *heldLock) {
	const later = 250 * time.Millisecond // retry delay, long enough for a short fault to end
	if c.releaseOnce(h) == history.NoQuorum && c.sleep(later) {
		c.releaseOnce(h)
	}
}

func (c *Client) releaseOnce(h *heldLock) (class string) {
	called := c.run.Log.Now()
	class, _ = classOf(h.lock.Release(context.WithoutCancel(c.ctx)))
	// Another worker of this client may have been granted the lock at the same instant. The jitter
	// keeps the order of the two events deterministic.
	time.Sleep(c.dice().ForText("released").For(uint64(called)).In(jitter.Ends()))
	c.markEnded(h)
	c.record(history.Event{Kind: history.Released, Name: h.lock.Name(), Token: h.lock.Token(), Called: called, Class: class})
	return class
}

// extend calls Extend with one of the plan's TTLs and records the result. Like acquisitions, some
// extensions are cancelled at a random time.
func (c *Client) extend(h *heldLock, dice seeded.Dice) {
	p := c.run.Plan
	ttl := p.TTLs[dice.ForText("ttl").Int(len(p.TTLs))]
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	if dice.ForText("cancel").Chance(p.Traffic.Cancel) {
		defer time.AfterFunc(dice.ForText("when").In(0, 2*p.Network.Delay.Max), cancel).Stop()
	}
	called := c.run.Log.Now()
	err := h.lock.Extend(ctx, ttl)
	class, _ := classOf(err)
	c.record(history.Event{
		Kind: history.Extended, Name: h.lock.Name(), Token: h.lock.Token(), TTL: ttl, Called: called,
		Class: class, Text: interruptOf(err, c.client.Health()),
	})
}

func (c *Client) keepAlive(h *heldLock, k redlock.KeepAliveOptions) {
	if err := h.lock.KeepAlive(k); err != nil {
		if !errors.Is(err, redlock.ErrLost) && !errors.Is(err, redlock.ErrClosed) {
			panic(err) // a plan that passed Validate makes valid options
		}
		return
	}
	c.renews(h, k)
}

// extendAndRelease runs in a second goroutine to test concurrent use of a lock. It extends the lock
// twice, waits for the lock to end, and then calls Release as well.
func (c *Client) extendAndRelease(h *heldLock, dice seeded.Dice) {
	for i := range uint64(2) {
		if !c.sleep(dice.For(i).In(c.run.Plan.Traffic.Hold.Ends())/2 + dice.For(i).ForText("instant").In(jitter.Ends())) {
			return
		}
		c.extend(h, dice.For(i))
	}
	select {
	case <-h.lock.Done():
	case <-c.ctx.Done():
		return
	}
	if c.sleep(dice.ForText("release").In(jitter.Ends())) {
		c.checkLoss(h)
		c.release(h)
	}
}

// abandon simulates a program that never calls Release: it holds the lock until the lock expires.
func (c *Client) abandon(h *heldLock) {
	select {
	case <-h.lock.Done():
	case <-c.ctx.Done():
	}
	c.checkLoss(h)
}

// checkLoss records a Lost event, once, if the lock was lost. Every goroutine that can notice the
// loss calls checkLoss before its next step, so the event comes first whichever goroutine runs
// first.
func (c *Client) checkLoss(h *heldLock) {
	if errors.Is(h.lock.Err(), redlock.ErrLost) {
		c.markEnded(h)
		c.gate().pass()
		c.endHold(h, history.Lost)
	}
}

// update reads and writes the store three times, and checks the lock before each access.
func (c *Client) update(h *heldLock, dice seeded.Dice, length time.Duration, extend bool) {
	const count = 3
	for i := range count {
		looked := c.run.Log.Now()
		if h.lock.Err() != nil {
			return
		}
		version := c.access(h, history.Event{Kind: history.Read, Looked: looked})
		if !c.sleep(length/count + dice.ForText("step").For(uint64(i)).In(jitter.Ends())) {
			return
		}
		if extend && i == 0 {
			// The new TTL may be less than the remaining validity, which must not shorten the lock.
			c.extend(h, dice.ForText("extend to"))
		}
		pausesFirst := c.run.Plan.Traffic.PauseBeforeLook
		if pausesFirst {
			c.gate().pass()
		}
		looked = c.run.Log.Now()
		if h.lock.Err() != nil {
			return
		}
		if !pausesFirst {
			c.gate().passToWrite()
		}
		if c.ctx.Err() != nil {
			return // a client that has crashed writes nothing
		}
		c.access(h, history.Event{Kind: history.Write, Based: version, Until: c.untilOf(h), Looked: looked})
	}
}

// access reads or writes the store under the lock, and returns the version there.
func (c *Client) access(h *heldLock, e history.Event) (version int) {
	e.Client, e.Name, e.Token, e.Fence = c.number, h.lock.Name(), h.lock.Token(), h.lock.Fence()
	e = c.run.Store.Access(e)
	h.rejectedBy = max(h.rejectedBy, e.Have)
	return e.Version
}

// raise calls RaiseFence if the store rejected the fencing token of a lock that is still valid, so
// that later locks get greater tokens. It must be called before the release.
func (c *Client) raise(h *heldLock) {
	if h.rejectedBy == 0 || h.lock.Err() != nil {
		return
	}
	called := c.run.Log.Now()
	class, _ := classOf(c.client.RaiseFence(c.ctx, h.lock.Name(), h.rejectedBy))
	c.record(history.Event{Kind: history.Raised, Name: h.lock.Name(), Fence: h.rejectedBy, Called: called, Class: class})
}
