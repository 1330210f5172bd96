package node

import (
	"fmt"
	"time"
)

// An Op is what a [Command] asks of a node.
type Op uint8

// The operations. A node answers one that it does not know with VoteError and
// [ErrUnsupported]; more may come.
const (
	// OpAcquire creates Key with Value and an expiry of TTL if there is no
	// such key: VoteYes. Otherwise VoteForeign, even if the key holds Value,
	// with the value found if it is known.
	OpAcquire Op = iota + 1
	// OpExtend makes Key expire no sooner than TTL from now if it holds Value:
	// VoteYes. It never shortens, but a key that has lost its expiry gets one. It
	// never creates: otherwise VoteAbsent or VoteForeign with the value found.
	OpExtend
	// OpHeal does as OpAcquire does. It gives a node that does not hold the
	// key of a held lock, because it lost it or was out of reach, its vote.
	OpHeal
	// OpRelease deletes Key if it holds Value: VoteYes. Otherwise VoteAbsent
	// or VoteForeign with the value found.
	OpRelease
	// OpLook changes nothing: VoteForeign with the value found, whatever it is, and
	// how long the key lives, or VoteAbsent. Value and TTL of the command do not count.
	OpLook
	// OpMark sets Key to [Command.Mark] with an expiry of TTL if it holds Value:
	// VoteYes. Otherwise VoteAbsent or VoteForeign with the value found. It ends a
	// lock that is to keep others out for a while.
	OpMark
	// OpNumber gives the attempt that set Key another number, see Command.Fences, if
	// Key holds Value: VoteYes. Otherwise VoteAbsent or VoteForeign with the value
	// found, and no number. It changes no key.
	OpNumber
	// OpRaise sets the counter that Fences and Stripe name to Fence, unless it has
	// reached that: VoteYes. Key, Value and TTL do not count.
	OpRaise
	// OpQueue creates Key with Value and an expiry of TTL once there is no such key
	// and nobody has waited for it longer: VoteYes, also if the key holds Value
	// already, in which case the node must not shorten its expiry. Until then the
	// request waits in the node's queue for Key, see
	// [Request.Park], and holds up no other. After some time, see Command.Wait, the
	// node answers VoteQueued with the value found. Value keeps its place then, whether
	// it is asked for again or not, until an OpRelease with Pass or the end of the
	// client's connections takes it back.
	OpQueue
	// OpSwap does as OpAcquire does, and also replaces a key that holds Command.Old:
	// VoteYes with Answer.Replaced. If the key already holds Value, the node must not
	// shorten its expiry.
	OpSwap

	// OpCount is one more than the last operation, for tables by Op.
	OpCount
)

// ops has what the operations are.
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

// Deletes reports whether o ends what a key's value stands for. Nodes take such
// requests however many wait.
func (o Op) Deletes() bool { return o.Known() && ops[o].deletes }

func (o Op) String() string {
	if !o.Known() {
		return fmt.Sprintf("Op(%d)", uint8(o))
	}
	return ops[o].name
}

// A Command is an operation as data. All nodes of a round share one, so a node must not
// change it.
type Command struct {
	Op    Op
	Key   string        // any bytes; the client's key prefix included
	Value string        // "<40 hex digits>/<owner>", compared as a whole
	TTL   time.Duration // whole milliseconds, at least one; zero with OpLook, OpNumber, OpRaise and, without Pass, OpRelease

	// Pass makes OpRelease take Value out of the queue for Key, too, if an OpQueue with
	// this TTL has put it there; zero: none has. Afterwards, if there is no key, the one who has
	// waited longest gets it, and the node answers that request. A node that knows
	// nothing of queues only deletes.
	Pass bool
	// Wait is how long an OpQueue may wait if nobody is before it: see [Command.Patience].
	Wait time.Duration
	// First makes OpQueue wait before all others.
	First bool
	// Old is the value that OpSwap replaces. An OpQueue that finds it does not wait: the
	// client has met it there before, and wants to know whether it has changed.
	Old string

	// Fences names the counters that a node keeps for fences, beside its keys and
	// without an expiry. It is empty without fencing, and with operations that have
	// nothing to do with it. Otherwise:
	//   - OpAcquire, OpHeal and OpSwap, if they set the key, and OpNumber give a number:
	//     the greater of Fence and the counter plus one, which is also what the counter
	//     becomes. It comes with VoteYes as Answer.Fence. So no number of a counter ever
	//     comes twice, or after a greater one.
	//   - OpExtend with VoteYes, and OpRaise, raise the counter to Fence if it is less,
	//     and give no number. An extension does not fail because this does.
	//   - Where the greater of the two would be over MaxFence the answer is VoteError.
	//
	// A node that knows nothing of this answers VoteYes without a number, which counts
	// as a fault.
	Fences string
	Stripe uint16 // which of the counters
	Fence  int64  // 1 to MaxFence
}

// Patience returns how long an [OpQueue] may wait that has so many others before it, for a
// key that holds found and lives for left, or forever if that is negative. When the key has
// run out they come one after the other.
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
	return min(wait, left+5*time.Millisecond+time.Duration(min(ahead, 10_000))*time.Millisecond)
}

// MaxWait is the longest time for which a node keeps an [OpQueue] waiting.
const MaxWait = 10 * time.Second

// MaxFence is the greatest number: the greatest that a float64 can tell from the next,
// which is what the scripts of Redis calculate with.
const MaxFence = 1<<53 - 1

// Numbers reports whether a yes to c comes with a number.
func (c *Command) Numbers() bool {
	return c.Fences != "" && (c.Op.Sets() || c.Op == OpNumber)
}

// MarkSuffix ends the value of a mark.
const MarkSuffix = " (finished)"

// QueueSuffix ends the key beside Key in which a Redis node keeps the queue for it: a sorted
// set that is gone a minute after the last [OpQueue], or when nobody waits.
const QueueSuffix = " (waiting)"

// Mark returns the value that [OpMark] leaves: Value and [MarkSuffix].
func (c *Command) Mark() string { return c.Value + MarkSuffix }
