package worker

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// callArgs holds the arguments of one acquire call.
type callArgs struct {
	call    int
	name    string
	ttl     time.Duration
	try     bool          // the call does not wait if the lock is held
	ticket  string        // for Resume, the token of the detached lock; otherwise ""
	set     int           // see history.Event.Set
	ends    time.Duration // the true time of the deadline or planned cancellation of ctx; 0 if none
	options []redlock.CallOption
	ctx     context.Context
	end     func() // cancels ctx and stops its timers
}

// beginCall chooses random arguments for a call and records its Begin event.
func (c *Client) beginCall(dice seeded.Dice) *callArgs {
	a := c.draw(dice, dice.ForText("try").Chance(c.run.Plan.Traffic.Try))
	a.call = c.run.Log.NextCall()
	c.begin(a)
	return a
}

func (c *Client) begin(a *callArgs) {
	var o redlock.Options
	for _, set := range a.options {
		set(&o)
	}

	e := history.Event{
		Kind: history.Begin, Name: a.name, Call: a.call, TTL: a.ttl, Try: a.try, Polls: polls(&o), Until: a.ends,
		Ticket: a.ticket, Set: a.set,
	}
	if o.SkipHeld {
		e.Text = history.SkipHeld
	}
	c.record(e)
}

// draw returns random arguments for a call, following the plan's Traffic.
func (c *Client) draw(dice seeded.Dice, try bool) *callArgs {
	p := c.run.Plan
	a := &callArgs{
		name: plan.NameOf(dice.ForText("name").Int(p.Names) + 1),
		ttl:  p.TTLs[dice.ForText("ttl").Int(len(p.TTLs))],
		try:  try,
	}
	patience := dice.ForText("patience").In(p.Traffic.Patience.Ends())
	// Only calls with a long TTL get the long timeout. With a short TTL, a few slow extensions make
	// a call for a lock set lose its locks and start over, which can exceed MaxWait.
	if a.ttl >= 3*c.run.Options.NodeTimeout && dice.ForText("patient").Chance(p.Traffic.Patient) {
		patience += p.Length + p.MaxWait
	}
	if dice.ForText("options").Chance(p.Traffic.Options) {
		a.options = drawOptions(dice.ForText("option"), a.ttl, patience)
	}
	if dice.ForText("polling").Chance(p.Traffic.Polling) {
		a.options = append(a.options, func(o *redlock.Options) { o.Polling = true })
	}
	ctx, cancel := context.WithCancel(c.ctx)
	if p.LossGuard > 0 {
		ctx = context.WithValue(ctx, calledKey{}, clock.WallOf(c.clock))
	}
	a.ctx, a.end = ctx, cancel
	if !a.try {
		timed, stop := context.WithTimeout(ctx, patience)
		a.ctx, a.end = timed, func() { stop(); cancel() }
		a.ends = c.run.Log.Now() + patience
	}
	if dice.ForText("cancel").Chance(p.Traffic.Cancel) {
		when := dice.ForText("when").In(cancelAfter.Ends())
		timer, end := time.AfterFunc(when, cancel), a.end
		a.end = func() { timer.Stop(); end() }
		if at := c.run.Log.Now() + when; a.ends == 0 || at < a.ends {
			a.ends = at
		}
	}
	return a
}

// cancelAfter is the range of delays after which a caller cancels its call.
var cancelAfter = plan.Span{Min: 0, Max: 120 * time.Millisecond}

// polls reports whether Acquire with these options does not queue.
func polls(o *redlock.Options) bool {
	return o.Polling || o.SkipHeld || o.Attempts > 0
}

// refused records that the call has failed.
func (c *Client) refused(a *callArgs, err error) { c.record(c.failure(a, err)) }

func (c *Client) failure(a *callArgs, err error) history.Event {
	class, holder := classOf(err)
	mark := interruptOf(err, c.client.Health())

	// Unless the call ran out of time, only a local holder lets it fail without asking a node.
	var q *redlock.QuorumError
	if class == history.IsHeld && mark == "" && errors.As(err, &q) && len(q.Nodes) == 0 {
		holder = history.Owner(c.number) + c.run.Plan.Owner
	}

	return history.Event{
		Kind: history.Failed, Name: a.name, Call: a.call, Set: a.set,
		Class: class, Holder: nameOf(holder, c.run.Plan.Owner), Text: mark,
	}
}

// drawOptions returns a random subset of the per-call options.
func drawOptions(dice seeded.Dice, ttl, patience time.Duration) (drawn []redlock.CallOption) {
	for i, option := range []redlock.CallOption{
		redlock.SkipHeld(),
		redlock.HoldAtLeast(dice.ForText("least").In(0, ttl)),
		redlock.WaitAtMost(dice.ForText("wait").In(patience/4, patience)),
		func(o *redlock.Options) { o.Attempts = 1 + dice.ForText("attempts").Int(4) },
		func(o *redlock.Options) { o.NodeTimeout = o.NodeTimeout * 3 / 4 },
		func(o *redlock.Options) { o.StopMargin = ttl / 20 },
	} {
		if dice.For(uint64(i)).Chance(0.3) {
			drawn = append(drawn, option)
		}
	}
	return drawn
}
