package redlock

import (
	"context"

	"github.com/quorumlock/redlock/internal/token"
)

// When clients start together, a loser often sets the key on a node before the winner does, and then
// rolls back. Until its first extension, the winner would not survive the failure of a minority. So if a
// node has refused the key, the holder confirms its lock early, which repairs that node.

// onRefused is called when the client learns that a node has refused the key of a held lock.
func (c *Client) onRefused(value token.Value) {
	if l := c.heldLock(value.Token()); l != nil {
		l.scheduleRepair()
	}
}

// scheduleRepair sets the timer for the next early repair, unless the lock is too old for one.
func (l *Lock) scheduleRepair() {
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	at, ok := l.lease.NextRepair(now)
	if !ok || l.reason != nil {
		return
	}

	l.stopRepairTimerLocked()
	l.repairTimer = l.client.nodes.Clock.AfterFunc(at-now, l.onRepairDue)
}

func (l *Lock) stopRepairTimerLocked() {
	if l.repairTimer != nil {
		l.repairTimer.Stop()
	}
}

// onRepairDue is like onRenewalDue. Repairs have their own limiter, so that they never take the slot of
// a renewal.
func (l *Lock) onRepairDue() { l.runLimited(&l.client.repairs, (*Lock).repair) }

// repair confirms the lock if a node still lacks its key. It then schedules another try, because
// a loser may not have rolled back yet, or a waiter may have set its own key there.
//
// repair does not take the semaphore for extensions, because it must not delay them.
func (l *Lock) repair() {
	if !l.key.IsRefused() {
		return
	}
	if !l.isExtending() { // an extension repairs the node too
		_ = l.confirm(l.key.Context()) // a loss ends the lock, and any other failure changes nothing
	}
	l.scheduleRepair()
}

// confirm extends the lock's keys so that they outlast its current validity, or ends the lock if they
// are gone. It does not prolong the lock, so it does not affect the keep-alive schedule or its limits.
func (l *Lock) confirm(ctx context.Context) error {
	state := l.state()
	terms, err := l.opts.terms(state.TTL)
	if err != nil {
		return err
	}
	terms.Cover = state.End
	return l.tryExtend(ctx, terms, true)
}
