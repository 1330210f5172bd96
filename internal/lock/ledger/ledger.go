// Package ledger tracks what one token may have left on a node: a key that is certainly
// there, a key that may be there, and SETs that may still arrive. It does no I/O and reads no
// clock. Its input is the node's answers, in the order in which they arrived.
//
// The client sends a node one command per token at a time, and stops waiting for it after
// a timeout. A command that timed out is open: it may have run, it may still run, and its
// reply may still arrive. An answer is therefore either current, if it belongs to the command
// that the client is waiting for, or late. A command that waits in a node's queue never
// becomes open, because the client can withdraw it.
//
// # The key
//
// The first state machine follows what the node has reported about our key:
//
//	untouched
//	    | a SET may have been sent
//	    v
//	requested
//	    | yes to a SET or an extension
//	    v
//	+----------+ -- deleted, or an excused denial --> gone
//	| granted  |
//	| inferred | -- any other denial ---------------> lost
//	+----------+
//
// A yes to a SET or an extension also leads back from gone and lost, and a delete that finds
// the key also leads from requested to gone. The key is inferred if an extension found it and
// only an open SET can have created it. It becomes granted when that SET is answered.
//
// # The release
//
// The second state machine follows our deletes:
//
//	unconfirmed -- confirmed --> clean
//	    | denied without excuse
//	    v
//	missed ------- confirmed --> missedClean
//
// A node confirms the release when it deletes the key, or denies a delete while no SET is open.
// One denial can therefore take both steps to missedClean.
//
// # Reporting a loss
//
// A key in the state lost may only have expired, on a node that has missed the extensions. The
// difference matters only to an operator, so it affects [Effect].Again and neither state machine.
package ledger

import (
	"math"

	"github.com/quorumlock/redlock/node"
)

type keyState uint8

const (
	untouched keyState = iota // no SET was sent
	requested                 // the node has never reported our value
	granted                   // the node holds our value, according to its latest reply
	inferred                  // like granted, but the SET that created the key is still open
	gone                      // the node held the key until we deleted it or it expired
	lost                      // the node held the key and lost it
)

func (k keyState) isHeld() bool { return k == granted || k == inferred }

// wasKept reports whether the node has had the key, and has not lost it.
func (k keyState) wasKept() bool { return k.isHeld() || k == gone }

type releaseState uint8

const (
	unconfirmed releaseState = iota // no delete has had a conclusive reply
	clean                           // the node has confirmed the release
	missed                          // the first delete found no key, and a SET was open
	missedClean                     // the first delete found no key, and the node has confirmed the release
)

// A Time is a reading of the client's monotonic clock, in nanoseconds.
type Time int64

// An Entry is the state of one token on one node. The zero Entry means that nothing was sent.
type Entry struct {
	open    int32 // SETs that may still arrive: they timed out or were interrupted
	key     keyState
	release releaseState

	// In any state, the key can appear or disappear without a reply, in these two ways.
	queued  bool  // our value joined the node's queue, which may grant it the key at any time
	excuses uint8 // the number of unanswered deletes, or always; unless it is 0, a denial is no loss

	// keptUntil is the earliest time at which the key can expire, or 0 if it may have expired. In the
	// state lost, it keeps the value that it had when the key was found missing.
	keptUntil Time
}

// always is the value of Entry.excuses once cleanup or expiry may have removed the key.
const always = math.MaxUint8

// Adopted returns the Entry of a token that another process set, and that the node may hold.
func Adopted() Entry { return Entry{key: granted} }

// An Effect is what an answer changed.
type Effect struct {
	Settled bool // the last open SET has been answered
	Reap    bool // a key may be left, so background cleanup must delete it
	Again   bool // the node had lost the key before it could expire, and has it again
}

// Record records the answer to a command. current is true if the client was still waiting
// for that command. A timeout is recorded as a current VoteUnknown.
func (e *Entry) Record(op node.Op, v node.Vote, current bool) (effect Effect) {
	before := e.key
	switch {
	case op.Sets():
		effect.Settled = e.recordSet(v, current)
	case op == node.OpExtend, op == node.OpNumber: // both need our key and never create it
		e.recordExtend(v, current)
	case op.Deletes():
		effect.Reap = e.recordRelease(v, current)
	}

	if before == lost && e.key != lost {
		effect.Again = e.keptUntil != 0
		e.keptUntil = 0 // the new key has its own TTL
	}
	return effect
}

// KeptUntil records that the node has accepted a TTL with which the key cannot expire before t. Call
// it after Record. No command shortens a key, so an earlier time changes nothing.
func (e *Entry) KeptUntil(t Time) {
	if e.key != lost {
		e.keptUntil = max(e.keptUntil, t)
	}
}

// DeniedAt records when a denial has arrived. Call it before Record.
func (e *Entry) DeniedAt(now Time) {
	if e.key != lost && now >= e.keptUntil {
		e.keptUntil = 0
	}
}

// Left returns whether a SET may still arrive, and how many keys may appear.
func (e *Entry) Left() (open bool, keys int) { return e.open > 0, e.keys() }

// keys returns how many keys may appear, one after the other: one that exists or that the
// queue may grant, and one for each open SET.
func (e *Entry) keys() int {
	keys := int(e.open)
	if e.key == granted || e.queued {
		keys++
	}
	return keys
}

// recordSet reports whether the answer settles the last open SET.
func (e *Entry) recordSet(v node.Vote, current bool) (settled bool) {
	if v == node.VoteNotSent {
		return false
	}
	if e.key == untouched {
		e.key = requested
	}
	switch {
	case v == node.VoteUnknown:
		if current {
			e.open++
		}
		return false
	case v == node.VoteYes && !e.key.isHeld():
		e.key = granted
	case v == node.VoteQueued:
		e.queued = true
	}
	if current || e.open == 0 {
		return false
	}
	e.open--
	if e.key == inferred && (v == node.VoteYes || e.open == 0) {
		e.key = granted
	}
	return e.open == 0
}

// recordExtend records the answer to an extension. It ignores a late denial, because the
// node may have been repaired since.
func (e *Entry) recordExtend(v node.Vote, current bool) {
	switch {
	case v == node.VoteYes && !e.key.isHeld():
		e.key = granted
		if e.open > 0 && !e.queued {
			e.key = inferred
		}
	case v.Denies() && current:
		e.absent()
	}
}

// recordRelease reports whether background cleanup is needed.
func (e *Entry) recordRelease(v node.Vote, current bool) (reap bool) {
	mine := e.key.isHeld() || e.open > 0 || e.queued
	switch {
	case v == node.VoteYes:
		// The delete has removed the key of one SET. If the node was repaired, another may still arrive.
		e.open = int32(max(e.keys()-1, 0))
		e.queued, e.excuses = false, 0
		if e.key != lost {
			e.key = gone
		}
		e.confirm()
		return e.open > 0
	case !current && v.Replied() && e.excuses > 0 && e.excuses < always:
		e.excuses-- // this delete has removed nothing, but the current one may have overtaken it
	case v.Denies():
		e.absent()
		e.queued = e.queued && e.excuses > 0 // the queue may have granted the key, and an earlier delete removed it
		if e.excuses == 0 && !e.Clean() {
			e.release = missed
		}
		if e.open == 0 {
			e.confirm()
		}
	case v == node.VoteUnknown && e.excuses < always:
		e.excuses++
	}
	return mine && !e.Clean()
}

func (e *Entry) confirm() {
	if e.Missed() {
		e.release = missedClean
	} else {
		e.release = clean
	}
}

// absent records that the node does not hold our value. If it did before, that is a loss,
// unless we may have deleted the key or it may have expired.
func (e *Entry) absent() {
	if !e.key.isHeld() {
		return
	}
	if e.key == inferred { // the open SET has run, and cannot create another key
		e.open--
	}
	e.key = lost
	if e.excuses > 0 {
		e.key = gone
	}
}

// Reaped records that background cleanup may delete the key from now on.
func (e *Entry) Reaped() { e.excuses = always }

// Expired records that the key may have expired.
func (e *Entry) Expired() { e.excuses = always }

// Touched reports whether a SET may have reached the node.
func (e *Entry) Touched() bool { return e.key != untouched }

// MayGain reports whether our value would be new on the node: it has lost the key, or can get it only from
// its queue.
func (e *Entry) MayGain() bool {
	return e.key == lost || e.key == requested && e.queued && e.open == 0
}

// MayBeSet reports whether the node holds our value, or an open SET may have created it.
func (e *Entry) MayBeSet() bool { return e.key.isHeld() || e.open > 0 }

// Deleted reports whether the node held our value until our delete, and nothing is left.
func (e *Entry) Deleted() bool { return e.key.wasKept() && e.Clean() }

// Missed reports whether a delete found no key, although no earlier delete had been sent and the
// key had not expired. An open SET may still arrive, but too late to count as a vote.
func (e *Entry) Missed() bool { return e.release == missed || e.release == missedClean }

// Clean reports whether the node has confirmed that nothing is left after the release.
func (e *Entry) Clean() bool { return e.release == clean || e.release == missedClean }

// MayHold reports whether the node may have held our value without interruption until our
// delete. setting means that a SET is in flight.
func (e *Entry) MayHold(setting bool) bool {
	return e.key.wasKept() || e.key != lost && (e.queued || e.open > 0 || setting)
}
