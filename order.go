package redlock

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"math/bits"
	"strconv"
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/ledger"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A claim is one token's presence on the nodes, from its first SET until
// nothing of it can be left. It keeps the order per node: a release or a heal is
// sent after the earlier command for the token was answered, timed out, or was
// withdrawn unsent.
type claim struct {
	fleet  *fleet
	values context.Context // the acquisition's, for its values
	opts   *Options        // the client's, or those of the call
	name   string
	key    string
	value  string // "<token>/<owner>"
	fence  int64  // with fencing: the least number to ask for, then the lock's fence
	turn   *turn  // of the caller; nil: none

	queuedTTL time.Duration // identifies its queue entry; 0 if it never queued
	keepsTurn bool          // its end gives the lock to nobody who waits

	mu     sync.Mutex
	slots  []slot        // by node; guarded by mu
	ttl    time.Duration // the longest sent; guarded by mu
	closed bool          // being undone or released: nothing is set or extended any more; guarded by mu
	end    time.Duration // of a lock that is being released; guarded by mu
}

// A slot is what one node has of a claim.
type slot struct {
	busy *request // handed to the node, neither answered nor timed out
	next *request // waits for busy
	ledger.Entry
}

// A request is a command on its way to one node.
type request struct {
	node.Request
	round   *round   // that it belongs to; nil: an undo of a reaper
	waited  bool     // for an earlier command of its claim
	release *request // that an OpSwap carries out as well; nil: none
}

// replaced tells the release, which was not sent, what came of the OpSwap in its place. If
// that changed nothing the release is sent after all.
func (r *request) replaced(a node.Answer, v *voter) {
	switch {
	case a.Vote == node.VoteYes && !a.Replaced:
		a = node.Answer{Vote: node.VoteAbsent}
	case a.Vote == node.VoteError, a.Vote == node.VoteNotSent:
		release := *r.Command
		if errors.Is(a.Err, node.ErrWithdrawn) { // the next caller has given up
			r.round.claim.setPass(&release)
		}
		v.node.Send(node.NewRequest(&release, r.Timeout, func(a node.Answer) { r.Answer(a) }))
		return
	}
	r.Answer(a)
}

const tokenBytes = 20

func (f *fleet) newClaim(values context.Context, name string, ttl time.Duration, o *Options) *claim {
	var token [tokenBytes]byte
	if _, err := rand.Read(token[:]); err != nil { // Go 1.24 and later crash by themselves
		panic("redlock: cannot generate a token: " + err.Error())
	}
	value := make([]byte, 0, 2*tokenBytes+1+MaxOwner) // a constant size stays on the stack
	value = hex.AppendEncode(value, token[:])
	value = append(value, '/')
	value = append(value, o.Owner...)
	if resemblesMark(o.Owner) {
		value = append(value, ' ')
	}
	c := &claim{
		values: values,
		fleet:  f,
		opts:   o,
		name:   name,
		key:    o.key(name),
		value:  string(value),
		slots:  make([]slot, len(f.voters)),
		ttl:    ttl,
	}
	if f.fences != "" {
		c.fence = f.floors.next()
	}
	return c
}

func (c *claim) token() string { return c.value[:2*tokenBytes] }

// random returns a number that is uniform in [0, n), made of the token: every
// attempt has its own, and a fixed source of tokens makes fixed waits.
func (c *claim) random(n time.Duration) time.Duration {
	if n <= 0 {
		return 0
	}
	seed, err := strconv.ParseUint(c.value[:16], 16, 64)
	if err != nil { // it begins with the token, in hexadecimal
		panic(err)
	}
	return time.Duration(seed % uint64(n))
}

// life returns how long a key of the claim lives at most after it was set.
func (c *claim) life() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	drift, err := c.opts.Drift.For(c.ttl)
	if err != nil { // checked when the TTL was
		panic(err)
	}
	return c.ttl + drift
}

// send hands r to its node, or keeps it until the node's earlier command for
// the claim is over.
func (c *claim) send(r *request) {
	c.mu.Lock()
	if r.IsAnswered() { // given up before its turn came
		c.mu.Unlock()
		return
	}
	s := &c.slots[r.Index]
	busy, replaced := s.busy, (*request)(nil)
	// Assume that the node times r; dispatch clears the bit otherwise. A request that
	// has to wait is timed in the same way as its predecessor.
	if bit := uint64(1) << r.Index; busy == nil || busy.round.nodeTimed.Load()&bit != 0 {
		r.round.nodeTimed.Or(bit)
	}
	if busy == nil {
		s.busy = r
		closed, touched := c.closed, s.Touched()
		c.mu.Unlock()
		c.dispatch(r, closed, touched)
		return
	}
	r.waited, r.Sent = true, time.Time{}
	if s.next != nil && s.next.Op.Deletes() && !r.Op.Deletes() {
		c.mu.Unlock()
		r.Withdraw(node.ErrWithdrawn) // it would be undone at once
		return
	}
	replaced, s.next = s.next, r
	c.mu.Unlock()
	if replaced != nil {
		replaced.Withdraw(node.ErrWithdrawn)
	}
	if r.Op.Deletes() {
		busy.Withdraw(node.ErrWithdrawn) // if it has not begun, its answer lets r go
	}
}

// sendNext hands r, which has become its slot's busy request, to its node.
func (c *claim) sendNext(r *request) {
	c.mu.Lock()
	closed, touched := c.closed, c.slots[r.Index].Touched()
	c.mu.Unlock()
	c.dispatch(r, closed, touched)
}

// dispatch hands r, which is its slot's busy request, to the node, unless there is a
// reason not to.
func (c *claim) dispatch(r *request, closed, touched bool) {
	v := c.fleet.voters[r.Index]
	var why error
	if closed && !r.Op.Deletes() {
		why = node.ErrWithdrawn
	} else { // which may make r the probe of a suspect
		why = r.round.refusal(r, v, touched)
	}
	if why != nil {
		r.Withdraw(why)
		return
	}
	if next := r.round.successor; next == nil || !next.replace(r) {
		v.node.Send(&r.Request)
	}
	if !r.IsTimedByNode() {
		r.round.endNodeTiming(r.Index)
	}
}

// close ends all setting and extending. It reports whether this call did.
func (c *claim) close() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.closed
	c.closed = true
	return !was
}

// expires says when the keys of a lock that is being released may begin to run out: if one is gone
// afterwards, that is no loss.
func (c *claim) expires(end time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end = end
}

// withdrawUnsent takes back what waits at the nodes to set or extend the claim, which is
// closed: it might leave before the deletes do.
func (c *claim) withdrawUnsent() {
	var waiting []*request
	c.mu.Lock()
	for i := range c.slots {
		if r := c.slots[i].busy; r != nil && !r.Op.Deletes() {
			waiting = append(waiting, r)
		}
	}
	c.mu.Unlock()
	for _, r := range waiting {
		r.Withdraw(node.ErrWithdrawn)
	}
}

// An effect is what an answer changed.
type effect struct {
	ledger.Effect
	next *request // to be sent now
	// After a release: nothing of ours is left on the node, which had granted at some time.
	clean, held bool
	// The command had been given up, and this only says once more that there is no answer.
	silence bool
}

// record takes note of the answer to r.
func (c *claim) record(r *request, a node.Answer) effect {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.recordLocked(r, a)
}

// giveUp records that the node had r and did not answer in time, unless it did
// or has not got it yet. The real answer may still come.
func (c *claim) giveUp(r *request) (e effect, gaveUp bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.slots[r.Index].busy != r {
		return e, false
	}
	return c.recordLocked(r, node.Answer{Vote: node.VoteUnknown}), true
}

// isBusy reports whether the node has r and has not answered.
func (c *claim) isBusy(r *request) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.slots[r.Index].busy == r
}

// isTouched reports whether a completed SET may have reached node i.
func (c *claim) isTouched(i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.slots[i].Touched()
}

func (c *claim) recordLocked(r *request, a node.Answer) (e effect) {
	s := &c.slots[r.Index]
	current := s.busy == r
	switch {
	case current:
		s.busy, s.next, e.next = s.next, nil, s.next
	case s.next == r: // withdrawn before its turn
		s.next = nil
		if r.Op.Deletes() {
			s.Abandon()
		}
	default:
		e.silence = a.Vote == node.VoteUnknown
	}
	if a.Vote.Denies() && c.end != 0 && c.fleet.now() >= c.end {
		s.Expired()
	}
	e.Effect = s.Record(r.Op, a.Vote, current)
	if r.Op.Deletes() {
		e.clean, e.held = s.Clean(), s.Held()
	}
	return e
}

// clean returns on how many nodes nothing of the claim, which is closed, is left. On one
// that was never sent a SET there is nothing, whether it can be asked or not.
func (c *claim) clean() (nodes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.slots {
		if s := &c.slots[i]; s.Clean() || s.busy == nil && !s.Touched() {
			nodes++
		}
	}
	return nodes
}

// couldHold reports whether so many nodes may have held the claim, before any
// delete of ours, that they were a quorum.
func (c *claim) couldHold() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	holders := 0
	for i := range c.slots {
		s := &c.slots[i]
		if s.MayHold(s.busy != nil && s.busy.Op.Sets()) {
			holders++
		}
	}
	return holders >= c.fleet.quorum
}

// reap has the claim's key on a node looked for and deleted, as e says.
func (c *claim) reap(i int, e ledger.Effect) {
	c.mu.Lock()
	c.slots[i].Reaped()
	c.mu.Unlock()
	command := node.Command{Op: node.OpRelease, Key: c.key, Value: c.value}
	c.setPass(&command)
	c.fleet.voters[i].reaper.reap(c, &command, e)
}

// setPass makes a release remove the claim's queue entry and grant the key to the next
// waiter. It applies to every node: a client with a different view of the nodes' health
// may queue on any of them, and would starve on a node that only deletes the key.
func (c *claim) setPass(release *node.Command) {
	if !c.keepsTurn {
		release.Pass, release.TTL = true, c.queuedTTL
	}
}

// wakeNext has node i give the lock to the next who waits there, unless it still goes on within
// this client. The node was slower than the callers: it has deleted the claim only now, after
// the release of the last of them, and has told nobody.
func (c *claim) wakeNext(i int) {
	if !c.turn.goesOn() {
		c.passOn(i)
	}
}

// passOn has node i give the key of the claim, which is deleted, to the next who waits there.
func (c *claim) passOn(i int) {
	command := &node.Command{Op: node.OpRelease, Key: c.key, Value: c.value, Pass: true}
	c.fleet.voters[i].node.Send(node.NewRequest(command, c.opts.NodeTimeout, func(a node.Answer) {
		if a.Passed {
			c.fleet.lines.passed(c.key)
		}
	}))
}

func (c *claim) newRound(op node.Op, ttl time.Duration, need int) *round {
	n := len(c.fleet.voters)
	r := &round{
		claim:    c,
		command:  node.Command{Op: op, Key: c.key, Value: c.value, TTL: ttl},
		requests: make([]request, n),
		votes:    quorum.NewRound[ballot](n, need),
	}
	if c.fleet.fences != "" && !op.Deletes() && op != node.OpQueue { // which never touch a counter
		r.command.Fences, r.command.Stripe, r.command.Fence = c.fleet.fences, stripeOf(c.key), c.fence
	}
	return r
}

// newDeletion returns a round that deletes the claim, which is nobody's from now
// on, or leaves a mark for some time. Shutdown waits until it is answered.
func (c *claim) newDeletion(need int, mark time.Duration) *round {
	op := node.OpRelease
	if mark > 0 {
		op = node.OpMark
	}
	r := c.newRound(op, mark, need)
	if op == node.OpRelease {
		c.setPass(&r.command)
	}
	c.fleet.orphans.add(c.value)
	c.fleet.enter()
	r.onDone = func() {
		c.fleet.orphans.remove(c.value)
		c.fleet.leave()
	}
	return r
}

// extension returns a round that extends the claim to ttl.
func (c *claim) extension(ttl time.Duration) *round {
	c.mu.Lock()
	c.ttl = max(c.ttl, ttl)
	c.mu.Unlock()
	return c.newRound(node.OpExtend, ttl, c.fleet.quorum)
}

// undo starts to remove the claim from every node and returns at once. It
// returns nil if somebody did before. The round ends when every node that is
// not suspect has answered, or when they show who holds the lock. look: nodes
// where nothing was sent are asked too, for what they hold.
func (c *claim) undo(look bool) *round {
	if !c.close() {
		return nil
	}
	f := c.fleet
	suspects, _ := f.health()
	waited := len(f.voters) - bits.OnesCount64(suspects)
	r := c.newDeletion(max(waited, 1), 0)
	r.undoing, r.looking = true, look
	for i := range f.voters {
		r.add(i)
		if suspects&(1<<i) != 0 {
			r.votes.Answer(i, quorum.Fault, ballot{Answer: node.Answer{Vote: node.VoteNotSent, Err: ErrSuspect}})
		}
	}
	r.send()
	return r
}

// healed tells Trace that v holds the claim. again: it did before, and had lost it.
func (c *claim) healed(v *voter, again bool) {
	if t := c.fleet.trace; t.Healed != nil {
		t.Healed(context.WithoutCancel(c.values), HealedInfo{Node: v.name, Name: c.name, Token: c.token(), Forgot: again})
	}
}
