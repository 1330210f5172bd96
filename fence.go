package redlock

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
)

// MaxFence is the greatest fence that a lock can have.
const MaxFence = node.MaxFence

// maxRaise is the greatest fence for RaiseFence: a store with rubbish in it must not use
// up the fences of a name.
const maxRaise = MaxFence - 1<<40

// Every node keeps the counters that fences come from in one hash, without an expiry: a
// number of them that does not grow with that of the names, so that nothing has to
// be forgotten. Its name after KeyPrefix, the number of counters, and the one that a key
// has are the same for all clients of a lock, in any language.
const (
	fencesName = "redlock:fences"
	stripes    = 4096
)

func stripeOf(key string) uint16 {
	return uint16(crc32.ChecksumIEEE([]byte(key)) % stripes)
}

// fenceLead is how far above all numbers seen the second round of an attempt begins, so
// that others which number in the same counter do not reach it meanwhile.
const fenceLead = 1024

var errNoFence = node.ConfigError(errors.New("it gives no fence: the node does not support Options.Fencing"))

// agreed returns the number that need nodes or more gave to an attempt. There is one at
// most, as need is a majority. numbers has a zero where a node gave none. It need not be
// the greatest: no other attempt can have it, because its quorum shares a node with
// this one, which never gives a number twice.
func agreed(numbers []int64, need int) (fence int64, ok bool) {
	for _, n := range numbers {
		same := 0
		for _, other := range numbers {
			if other == n {
				same++
			}
		}
		if n > 0 && same >= need {
			return n, true
		}
	}
	return 0, false
}

// number finds the fence of an attempt that a quorum granted in round r. If the nodes
// gave different numbers it asks for others, once. It returns the last round, and whether
// a quorum agreed in it.
func (a *attempt) number(r *round) (last *round, ok bool, err error) {
	c, rounds := a.claim, 1
	fleet, asked := c.fleet, c.fence
	numbers := r.numbers()
	fence, ok := agreed(numbers, fleet.quorum)
	if !ok {
		rounds++
		c.fence = max(slices.Max(numbers), fleet.floors.wall()) + fenceLead
		r = c.newRound(node.OpNumber, 0, fleet.quorum)
		r.ask(false)
		if err := r.wait(a.ctx, fleet.drainCtx); err != nil {
			return r, false, err
		}
		fence, ok = agreed(r.numbers(), fleet.quorum)
	}
	c.fence, a.unlike = fence, r.won() && !ok
	if ok && fence > asked { // else every node with the key has given as much
		fleet.raising(c.values, c.name, fence, c.opts).ask(false)
	}
	if t := fleet.trace; t.Numbered != nil {
		t.Numbered(c.values, NumberedInfo{Name: c.name, Token: c.token(), Fence: fence, Rounds: rounds})
	}
	return r, ok, nil
}

// numbers returns the numbers that nodes gave before the round was decided.
func (r *round) numbers() []int64 {
	_, _, ballots := r.votes.Result()
	numbers := make([]int64, len(ballots))
	for i, b := range ballots {
		numbers[i] = b.Answer.Fence
	}
	return numbers
}

// withFence turns a yes that lacks its number into a fault.
func (r *round) withFence(a node.Answer) node.Answer {
	if a.Vote == node.VoteYes && a.Fence <= 0 && r.command.Numbers() {
		return node.Answer{Vote: node.VoteError, Err: errNoFence}
	}
	return a
}

// floors are the least numbers that a client asks for, one for each attempt.
type floors struct {
	clock clock.Clock
	last  atomic.Int64
}

// next returns the time of day in microseconds, or one more than the last result if that
// is later: all nodes get the same and, as a rule, give just that.
func (f *floors) next() int64 {
	now := f.wall()
	for {
		last := f.last.Load()
		next := max(now, last+1)
		if f.last.CompareAndSwap(last, next) {
			return next
		}
	}
}

// wall returns the time of day in microseconds, or 1 if it cannot be right.
func (f *floors) wall() int64 {
	now := clock.WallOf(f.clock)
	if now.Before(earliest) || now.After(latest) {
		return 1
	}
	return now.UnixMicro()
}

var (
	earliest = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	latest   = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
)

// Fence returns the lock's fencing token: a number above 0 that is larger than that of
// every lock of the same name which was acquired before this one's acquisition began.
// The store that the lock protects can therefore refuse a write that comes with a smaller
// number than it has seen: its writer has lost the lock. It needs [Options].Fencing; the
// package documentation says on what it rests.
//
// The number stays the same until the end of the lock and after it. It is 0 without
// Fencing and for a nil or zero Lock.
func (l *Lock) Fence() int64 {
	if !l.ok() {
		return 0
	}
	return l.claim.fence
}

// RaiseFence makes all locks of the name that are acquired from now on have a larger
// fence than above. It is for a store that has seen a larger fence than that of a lock
// which is held: the nodes have lost their counters, and this client's clock is behind.
// Release the lock then, raise the fence to what the store has, and acquire anew.
//
// It returns nil as soon as a quorum of nodes has agreed. The error wraps
//   - ErrNoQuorum if too many nodes failed or were late: some may have agreed, which
//     harms nobody;
//   - ErrInvalid if name has not 1 to MaxName bytes, above is not within 1 to
//     MaxFence - 2^40, or the client has no Options.Fencing; nothing was sent;
//   - ErrClosed after Close or Shutdown, or if they break it off;
//   - the context's error and cause if ctx ended first.
func (c *Client) RaiseFence(ctx context.Context, name string, above int64) error {
	if !c.valid() {
		return invalidClient()
	}
	if err := c.opts.checkName(name); err != nil {
		return err
	}
	if !c.opts.Fencing {
		return fmt.Errorf("redlock: %w: RaiseFence needs Options.Fencing", ErrInvalid)
	}
	if above < 1 || above > maxRaise {
		return fmt.Errorf("redlock: %w: fence %d, want 1 to %d", ErrInvalid, above, int64(maxRaise))
	}
	if err := c.fleet.errIfClosed(); err != nil {
		return err
	}
	failed := &QuorumError{Op: node.OpRaise.String(), Name: name, Need: c.fleet.quorum}
	r, err := c.raise(ctx, name, above, failed)
	switch {
	case err == nil && r.won():
		return nil
	case err == nil:
		failed.Class, failed.Nodes = ErrNoQuorum, r.results()
		return failed
	case ctx.Err() != nil:
		failed.addOutage(err)
		return failed.withContext(ctx)
	default:
		return errClosed
	}
}

// raise returns the decided round of RaiseFence, or why it was broken off.
func (c *Client) raise(ctx context.Context, name string, above int64, failed *QuorumError) (r *round, err error) {
	f := c.fleet
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if failed.Connecting, err = f.awaitConnected(ctx, f.drainCtx, f.connectTimeout); err != nil {
		return nil, err
	}
	r = f.raising(ctx, name, above, &c.opts)
	r.ask(true)
	return r, r.wait(ctx, f.drainCtx)
}

// raising returns a round that makes nodes give greater numbers than fence from then on.
func (f *fleet) raising(values context.Context, name string, fence int64, o *Options) *round {
	c := f.newClaim(values, name, 0, o)
	c.fence = fence
	return c.newRound(node.OpRaise, 0, f.quorum)
}
