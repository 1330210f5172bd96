package node

import (
	"fmt"
	"sync/atomic"
	"time"
)

// Vote is the result of a request on one node.
type Vote uint8

// The votes. The zero Vote stands for "no answer yet".
const (
	VoteYes     Vote = iota + 1 // done
	VoteAbsent                  // not done: there is no such key
	VoteForeign                 // not done: the key holds another value
	VoteQueued                  // not done yet: the value waits for its turn to get the key
	VoteError                   // the node answered with an error and changed nothing
	VoteUnknown                 // bytes may have left and no answer came: done or not
	VoteNotSent                 // no byte left: certainly not done
)

func (v Vote) String() string {
	switch v {
	case 0:
		return "no answer"
	case VoteYes:
		return "yes"
	case VoteAbsent:
		return "absent"
	case VoteForeign:
		return "foreign"
	case VoteQueued:
		return "queued"
	case VoteError:
		return "error"
	case VoteUnknown:
		return "unknown"
	case VoteNotSent:
		return "not sent"
	default:
		return fmt.Sprintf("Vote(%d)", uint8(v))
	}
}

// Replied reports whether the vote is a reply of the node itself.
func (v Vote) Replied() bool { return v >= VoteYes && v <= VoteError }

// Denies reports whether the node replied that it does not hold the command's value.
func (v Vote) Denies() bool { return v == VoteAbsent || v == VoteForeign }

// Failed reports whether the node could not do what it was asked, or be asked.
func (v Vote) Failed() bool { return v >= VoteError }

// An Answer is a node's answer to a request.
type Answer struct {
	Vote  Vote
	Value string // with VoteForeign and VoteQueued: the value found, or its first 256 bytes; "" if not known, with OpAcquire and OpHeal only
	Err   error  // with VoteError, VoteUnknown, VoteNotSent, and VoteQueued if the request was withdrawn or its node may have missed its turn: why

	// Left is how long the key lives unless it is extended, with OpLook and
	// VoteForeign; negative: it has no expiry.
	Left time.Duration

	// Position is the place of the value in the queue when the request arrived, with
	// VoteQueued: 1 for the first waiter, or 0 if the node does not report it.
	Position int

	// Fence is the number that the node gave, with VoteYes to OpAcquire, OpHeal or
	// OpNumber, if Command.Fences names counters; else zero.
	Fence int64

	// Replaced says that the key held Command.Old, with OpSwap and VoteYes. Otherwise
	// there was no key.
	Replaced bool

	// Passed says that the key has gone to the one who had waited longest, with OpRelease
	// and Command.Pass.
	Passed bool
}

// A Request is a command on its way to one node. It is answered exactly once. Its
// fields are set before it is sent, except Elapsed.
type Request struct {
	*Command
	Timeout time.Duration // how long the node may take; see Node.Send
	To      Receiver      // takes the answer
	Index   int           // of the node, for To

	// Sent is when the client sent the request, if it knows; it spares the node a
	// look at the clock.
	Sent time.Time
	// Elapsed is the time from Sent to the answer, or until the request was parked. The
	// node sets it before either if it knows it.
	Elapsed time.Duration

	state       atomic.Uint32
	recalled    atomic.Bool // Withdraw came when it had begun and not been parked
	timedByNode atomic.Bool
}

// A Receiver takes the answers of requests.
type Receiver interface {
	// Answered is called once for each request, from any goroutine.
	Answered(r *Request, a Answer)
}

// A LateReceiver is a Receiver that also takes replies that arrive after a timeout.
type LateReceiver interface {
	Receiver
	// AnsweredLate is called at most once for a request, after Answered.
	AnsweredLate(r *Request, a Answer)
}

// A ReceiverFunc is a Receiver that is a function of the answer alone.
type ReceiverFunc func(a Answer)

// Answered implements Receiver.
func (f ReceiverFunc) Answered(_ *Request, a Answer) { f(a) }

// NewRequest returns a request that calls answer once with its result.
func NewRequest(c *Command, timeout time.Duration, answer func(Answer)) *Request {
	return &Request{Command: c, Timeout: timeout, To: ReceiverFunc(answer)}
}

// The states of a request.
const (
	waiting uint32 = iota
	begun
	parked
	answered
)

// Begin claims the request for sending. The node calls it once, before any byte of the
// request can leave. False means that the request was withdrawn: it must not be sent
// and needs no answer.
func (r *Request) Begin() bool { return r.state.CompareAndSwap(waiting, begun) }

// Park says that the request, which has begun, waits in the node's queue: see [OpQueue].
// From now on Withdraw takes it back. The node answers it when its turn comes or its time
// is over, as ever; if it was withdrawn that does nothing.
func (r *Request) Park() {
	if r.state.CompareAndSwap(begun, parked) && r.recalled.Load() {
		r.Withdraw(ErrWithdrawn)
	}
}

// Answer hands the answer to the receiver. Only the first answer counts; it reports
// whether this was it. The node must hold no lock that its Send takes: the answer may
// lead to further requests.
func (r *Request) Answer(a Answer) bool {
	if r.state.Swap(answered) == answered {
		return false
	}
	r.To.Answered(r, a)
	return true
}

// AnswerLate reports the server's reply to a request that was already answered with
// VoteUnknown. Calling it is optional. The reply is not a vote, but it lets the client
// stop checking for a key that the command might still create.
func (r *Request) AnswerLate(a Answer) {
	if to, ok := r.To.(LateReceiver); ok {
		to.AnsweredLate(r, a)
	}
}

// TimeByNode declares that the node decides when the request has timed out. A node
// calls it during Send if it can tell a slow server from a delay in this process, and
// then counts only the server's time toward Timeout. Without this call, the client
// stops waiting Timeout after Send.
func (r *Request) TimeByNode() { r.timedByNode.Store(true) }

// IsTimedByNode reports whether [Request.TimeByNode] was called.
func (r *Request) IsTimedByNode() bool { return r.timedByNode.Load() }

// Withdraw takes the request back, answers it, and reports whether it did. One that has
// not begun is answered with VoteNotSent and why. One that is parked is answered with
// VoteQueued: its value may still get the key. If it has begun it is taken back once it is
// parked.
func (r *Request) Withdraw(why error) bool {
	r.recalled.Store(true)
	vote := VoteNotSent
	if !r.state.CompareAndSwap(waiting, answered) {
		if !r.state.CompareAndSwap(parked, answered) {
			return false
		}
		vote = VoteQueued
	}
	r.To.Answered(r, Answer{Vote: vote, Err: why})
	return true
}

// IsAnswered reports whether the request has been answered or withdrawn.
func (r *Request) IsAnswered() bool { return r.state.Load() == answered }
