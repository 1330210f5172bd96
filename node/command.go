package node

import (
	"fmt"
	"hash/crc32"
	"time"
)

// An Op is the operation that a [Command] performs.
type Op uint8

// The operations. More may be added, so a node must answer an operation that it does not support
// with VoteError and [ErrUnsupported].
const (
	// OpAcquire sets Key to Value with an expiry of TTL if Key does not exist, and answers
	// VoteYes. If Key exists, even with the same Value, the answer is VoteForeign, with the
	// current value if the node knows it.
	OpAcquire Op = iota + 1
	// OpExtend makes Key expire no sooner than TTL from now if it holds Value, and answers
	// VoteYes. Otherwise the answer is VoteAbsent, or VoteForeign with the current value.
	// OpExtend must never create a key or shorten an expiry, but it does set an expiry on a key
	// that has none.
	OpExtend
	// OpHeal behaves like OpAcquire. The client uses it to repair a held lock on a node that is
	// missing the key, because the node lost the key or was unreachable.
	OpHeal
	// OpRelease deletes Key if it holds Value, and answers VoteYes. Otherwise the answer is
	// VoteAbsent, or VoteForeign with the current value. See also [Command.Pass].
	OpRelease
	// OpLook reads Key without changing anything. If Key exists, the answer is VoteForeign,
	// whatever the value, with the current value and the remaining TTL. Otherwise it is
	// VoteAbsent. The command's Value and TTL are ignored.
	OpLook
	// OpMark replaces a lock with a minimum-hold marker, which ends the lock but keeps other
	// clients out until the marker expires. If Key holds Value, the node sets it to
	// [Command.Mark] with an expiry of TTL, and answers VoteYes. Otherwise the answer is
	// VoteAbsent, or VoteForeign with the current value.
	OpMark
	// OpNumber issues a new fencing token if Key holds Value, and answers VoteYes; see
	// [Command.Fences]. Otherwise it issues no token, and the answer is VoteAbsent, or
	// VoteForeign with the current value. It does not change any key.
	OpNumber
	// OpRaise raises the fencing counter identified by Fences and Stripe to at least Fence, and
	// answers VoteYes. Value and TTL are ignored. Key is not changed, but may select the counter.
	OpRaise
	// OpQueue waits in the node's queue for Key. Once Key does not exist and no earlier waiter
	// remains, the node sets Key to Value with an expiry of TTL, and answers VoteYes. It also
	// answers VoteYes if Key already holds Value, and then must not shorten the expiry.
	//
	// While the request waits, it is parked (see [Request.Park]) and must not delay other
	// requests. If its wait time ends first (see [Command.Wait]), the node answers VoteQueued
	// with the current value. Value keeps its place in the queue, whether or not the client
	// repeats the request, until an OpRelease with Pass removes it or the client's connections
	// close.
	OpQueue
	// OpSwap behaves like OpAcquire, but also replaces a key that holds [Command.Old], in which
	// case it answers VoteYes with [Answer.Replaced] set. If Key already holds Value, the node
	// must not shorten the expiry. See also [Command.MustExist].
	OpSwap

	// OpCount is one more than the last operation. It is the length of an array indexed by Op.
	OpCount
)

// ops holds the name and properties of each operation.
var ops = [OpCount]struct {
	name          string
	sets, deletes bool
}{
	OpAcquire: {name: "acquire", sets: true},
	OpExtend:  {name: "extend"},
	OpHeal:    {name: "heal", sets: true},
	OpRelease: {name: "release", deletes: true},
	OpLook:    {name: "look"},
	OpMark:    {name: "mark", deletes: true},
	OpNumber:  {name: "number"},
	OpRaise:   {name: "raise"},
	OpQueue:   {name: "queue", sets: true},
	OpSwap:    {name: "swap", sets: true},
}

// Known reports whether o is one of the operations of this package.
func (o Op) Known() bool { return o > 0 && o < OpCount }

// Sets reports whether o may create a key.
func (o Op) Sets() bool { return o.Known() && ops[o].sets }

// Deletes reports whether o removes the command's value from the key, by deleting the key or
// replacing it with a marker. A node must accept such requests however many are pending.
func (o Op) Deletes() bool { return o.Known() && ops[o].deletes }

func (o Op) String() string {
	if !o.Known() {
		return fmt.Sprintf("Op(%d)", uint8(o))
	}
	return ops[o].name
}

// A Command is an operation and its arguments. The client sends the same Command to all nodes of
// a round, so a node must not modify it.
type Command struct {
	Op    Op
	Key   string // arbitrary bytes, including the client's key prefix
	Value string // "<40 hex digits>/<owner>", compared as a whole

	// TTL is a whole number of milliseconds, at least one. It is zero for OpLook, OpNumber,
	// OpRaise, and OpRelease without Pass. For OpRelease with Pass, see Pass.
	TTL time.Duration

	// Pass makes OpRelease hand the key to the next waiter. In addition to the release, the node
	// removes Value from the queue for Key if an OpQueue with the same TTL put it there; a zero
	// TTL means that Value was never queued. Then, if Key does not exist, the node grants it to
	// the first waiter and answers that waiter's request. A node without queues ignores Pass and
	// only deletes.
	Pass bool
	// Wait is how long an OpQueue may wait if it is first in the queue. [Command.Patience]
	// computes the limit for any position.
	Wait time.Duration
	// First puts an OpQueue at the front of the queue.
	First bool
	// MustExist makes OpSwap answer VoteAbsent instead of creating a key that does not exist.
	// The client sets it to resume a detached lock. A node that ignores it is still safe, because
	// the client counts a yes only with [Answer.Replaced].
	MustExist bool
	// Old is the value that OpSwap replaces. For OpQueue, it is a value that the client saw
	// earlier: if Key still holds Old, the node answers without waiting, because the client only
	// wants to know whether the holder has changed.
	Old string
	// Hold, if positive, is how long the sender of an OpSwap expects to keep the lock. If Key
	// holds Old, the node may reschedule the end of the first waiter's wait to Hold from now, and
	// then sets [Answer.Next]. A node that ignores Hold only makes waiting slower.
	Hold time.Duration

	// Fences names the set of counters from which the node issues fencing tokens. The node
	// stores the counters separately from lock keys, with no expiry. Fences is empty if fencing
	// is disabled or the operation does not involve it. Otherwise:
	//   - OpAcquire, OpHeal and OpSwap issue a token if they set the key, and OpNumber issues
	//     one if Key holds Value. The token is max(Fence, counter+1). The node stores it in the
	//     counter and returns it in Answer.Fence with VoteYes, so the tokens of a counter are
	//     strictly increasing.
	//   - If that token would exceed MaxFence, the answer is VoteError.
	//   - OpRaise, and OpExtend if it answers VoteYes, raise the counter to at least Fence and
	//     issue no token. A failure to raise the counter must not fail the extension.
	//
	// A node without fencing support answers VoteYes with no token, which the client counts as a
	// node failure.
	//
	// A node may select the counter by Key instead of Stripe, as a Redis Cluster does. One key must
	// always use one counter.
	Fences string
	Stripe uint16 // selects a counter within Fences
	Fence  int64  // lower bound for the token or counter, from 1 to MaxFence
}

// Patience returns how long an [OpQueue] may stay parked. found is the key's current value, left
// is its remaining TTL (negative if it has no expiry), and ahead is the number of earlier
// waiters.
//
// The result is Wait plus an eighth of Wait for each earlier waiter, at most [MaxWait]. If the
// key expires sooner, the wait ends just after the expiry, plus up to 50 ms for each earlier
// waiter, depending on Value. The result is zero if Old is set and equals found.
func (c *Command) Patience(found string, left time.Duration, ahead int) time.Duration {
	if c.Old != "" && found == c.Old {
		return 0
	}
	wait := MaxWait
	if c.Wait < MaxWait && ahead < 10_000 {
		wait = min(c.Wait+c.Wait/8*time.Duration(ahead), MaxWait)
	}
	if left < 0 {
		return wait
	}
	// One poll from any waiter passes an expired key to the first waiter. With a random delay in
	// proportion to the queue, some waiter polls soon, and most need not poll at all.
	stagger := time.Duration(1+crc32.ChecksumIEEE([]byte(c.Value))%50) * time.Millisecond
	return min(wait, left+5*time.Millisecond+time.Duration(min(ahead, 10_000))*stagger)
}

// MaxWait is the longest time that a node keeps an [OpQueue] parked.
const MaxWait = 10 * time.Second

// MaxFence is the largest fencing token. Redis scripts compute with float64, which cannot
// distinguish larger integers from their successors.
const MaxFence = 1<<53 - 1

// Numbers reports whether a VoteYes answer to c must include a fencing token.
func (c *Command) Numbers() bool {
	return c.Fences != "" && (c.Op.Sets() || c.Op == OpNumber)
}

// MarkSuffix is the suffix of a minimum-hold marker's value.
const MarkSuffix = " (finished)"

// QueueSuffix is appended to a lock's key to name the sorted set in which a Redis node keeps the
// lock's queue. The set is removed when it is empty, or one minute after the last [OpQueue].
const QueueSuffix = " (waiting)"

// Mark returns the minimum-hold marker that [OpMark] stores: Value followed by [MarkSuffix].
func (c *Command) Mark() string { return c.Value + MarkSuffix }
