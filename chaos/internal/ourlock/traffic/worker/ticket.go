package worker

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// A ticket is the result of Detach, with the name and token of its lock.
type ticket struct{ text, name, token string }

// receivers are the clients that accept tickets. In a client process, the only receiver is that
// client itself. The zero value is empty.
type receivers struct {
	mu      sync.Mutex
	clients map[int]*Client // by number: the latest incarnation; guarded by mu
}

func (r *receivers) add(c *Client) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.clients == nil {
		r.clients = map[int]*Client{}
	}
	r.clients[c.number] = c
}

// clear removes all clients, so that no worker starts after the end of a round.
func (r *receivers) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.clients)
}

// start runs f as a new worker of a random client. It reports false if there is no client.
func (r *receivers) start(dice seeded.Dice, f func(*Client)) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	numbers := slices.Sorted(maps.Keys(r.clients))
	if len(numbers) == 0 {
		return false
	}
	c := r.clients[numbers[dice.Int(len(numbers))]]
	c.workers.Go(func() { f(c) })
	return true
}

// receiverCounts is the distribution of the number of receivers of a ticket.
var receiverCounts = []int{0, 1, 1, 1, 1, 1, 2, 2, 2, 2}

// detach detaches the lock and sends its ticket to up to two clients, which may include c. It
// reports false if the lock was not held.
func (c *Client) detach(h *heldLock, dice seeded.Dice) bool {
	c.checkLoss(h)
	c.endHoldWith(h, history.Event{Kind: history.Release, Ticket: h.lock.Token()})
	text, err := h.lock.Detach()
	if err != nil {
		return false
	}
	c.markEnded(h)
	t := ticket{text, h.lock.Name(), h.lock.Token()}
	sent := 0
	for i := range uint64(receiverCounts[dice.ForText("receivers").Int(len(receiverCounts))]) {
		one := dice.For(i)
		// A client that has crashed records nothing, so it must not send anything either.
		if c.ctx.Err() == nil && c.run.receivers.start(one.ForText("to"), func(to *Client) { to.receive(t, one) }) {
			sent++
		}
	}
	c.record(history.Event{Kind: history.Detached, Name: t.name, Token: t.token, Count: sent})
	return true
}

// receive resumes or releases a ticket. Most tickets arrive within a round trip, so that two
// receivers race. The others arrive late, often after their use or expiry.
func (c *Client) receive(t ticket, dice seeded.Dice) {
	p := c.run.Plan
	latest := 2 * p.Network.Delay.Max
	if dice.ForText("late").Chance(0.2) {
		latest = p.MaxTTL() * 3 / 2
	}
	if !c.sleep(dice.ForText("delay").In(time.Microsecond, latest+2*time.Microsecond)) {
		return
	}
	c.gate().pass()
	if dice.ForText("release").Chance(0.2) {
		called := c.run.Log.Now()
		class, _ := classOf(c.client.ReleaseTicket(context.WithoutCancel(c.ctx), t.text))
		c.record(history.Event{Kind: history.TicketReleased, Name: t.name, Ticket: t.token, Called: called, Class: class})
		return
	}
	if h := c.resume(t, dice); h != nil {
		c.hold(h, dice) // hold may detach the lock again
	}
}

func (c *Client) resume(t ticket, dice seeded.Dice) *heldLock {
	a := c.draw(dice, true)
	defer a.end()
	a.name, a.ticket, a.call = t.name, t.token, c.run.Log.NextCall()
	c.begin(a)
	lock, err := c.client.Resume(a.ctx, t.text, a.ttl, a.options...)
	if err != nil {
		c.refused(a, err)
		return nil
	}
	h := c.granted(lock, a.call)
	c.record(history.Event{Kind: history.Resumed, Name: t.name, Token: lock.Token(), Ticket: t.token})
	return h
}
