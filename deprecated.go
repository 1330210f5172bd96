package redlock

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/node"
)

// KeepAlive configures automatic extension.
//
// Deprecated: Use [KeepAliveOptions].
type KeepAlive = KeepAliveOptions

// Node is a server that votes on locks.
//
// Deprecated: Use [node.Node].
type Node = node.Node

// Command is an operation and its arguments.
//
// Deprecated: Use [node.Command].
type Command = node.Command

// Request is a command sent to one node.
//
// Deprecated: Use [node.Request].
type Request = node.Request

// Answer is a node's response to a request.
//
// Deprecated: Use [node.Answer].
type Answer = node.Answer

// Op identifies the operation of a command.
//
// Deprecated: Use [node.Op].
type Op = node.Op

// Vote is the result of a request on one node.
//
// Deprecated: Use [node.Vote].
type Vote = node.Vote

// Operations of a command.
//
// Deprecated: Use the constants of the same names in package [node].
const (
	OpAcquire = node.OpAcquire
	OpExtend  = node.OpExtend
	OpHeal    = node.OpHeal
	OpRelease = node.OpRelease
)

// Results of a request.
//
// Deprecated: Use the constants of the same names in package [node].
const (
	VoteYes     = node.VoteYes
	VoteAbsent  = node.VoteAbsent
	VoteForeign = node.VoteForeign
	VoteError   = node.VoteError
	VoteUnknown = node.VoteUnknown
	VoteNotSent = node.VoteNotSent
)

// OrphanHunted means that the cleanup of an orphaned key has started.
//
// Deprecated: Use [OrphanPending].
const OrphanHunted = OrphanPending

// ErrMaxHold means that keep-alive reached MaxHold or MaxCount.
//
// Deprecated: Use [ErrKeepAliveLimit].
var ErrMaxHold = ErrKeepAliveLimit

// Errors reported by individual nodes.
//
// Deprecated: Use [node.ErrTimeout], [node.ErrBusy] and [node.ErrUnsupported].
var (
	ErrNodeTimeout = node.ErrTimeout
	ErrNodeBusy    = node.ErrBusy
	ErrUnsupported = node.ErrUnsupported
)

// NodeFunc returns a node that executes each command by calling do.
//
// Deprecated: Use [node.Func].
func NodeFunc(name string, do func(ctx context.Context, c *Command) Answer) Node {
	return node.Func(name, do)
}

// NewRequest returns a request that calls answer once with its result.
//
// Deprecated: Use [node.NewRequest].
func NewRequest(c *Command, timeout time.Duration, answer func(Answer)) *Request {
	return node.NewRequest(c, timeout, answer)
}
