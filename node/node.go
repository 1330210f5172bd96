// Package node is the contract between a lock client and the servers that vote: what
// a client asks of a node, and what a node must do and answer.
//
// Package redlock makes nodes of Redis masters. A program needs this package only to
// make nodes of its own, see [Func] and the conformance test of package redlocktest, or
// to read what a single node said about an attempt that failed.
package node

import (
	"context"
	"errors"
)

// A Node is one voter: an independent Redis master, a simulated one, or anything else
// that can keep a value under a key for a limited time.
//
// A node carries out what it is asked and reports the result. It decides nothing: the
// order of commands, timeouts for callers, suspicion of slow nodes and error classes
// live in the client, alike for every kind of node.
type Node interface {
	// String names the node for people: host:port or a socket's path, never a
	// password. The nodes of one client have different names.
	String() string

	// Connect waits until the node can take requests and returns nil, or
	// returns why it cannot, or ctx's error. What it starts is detached from
	// ctx: a connection that is made after ctx ended is kept for later. A node
	// that is ready may return nil or the error of a ctx that has ended.
	Connect(ctx context.Context) error

	// Ready reports whether a request sent now would begin at once, as far as
	// can be known without a round trip, and returns at once. A client that
	// finds fewer nodes ready than a quorum calls Connect and waits for it
	// before it asks the nodes for votes. A node that needs no connection is
	// always ready until it is closed.
	Ready() bool

	// Send takes a request and returns at once. The node later calls
	//   - r.Begin just before the first byte could leave, and sends nothing
	//     if that returns false: r was withdrawn and is already answered;
	//   - r.Answer once, from any goroutine, even before Send returns.
	//
	// A request that could not begin within r.Timeout of Send is answered
	// VoteNotSent, one that began within r.Timeout of beginning, both with
	// ErrTimeout. An OpQueue may take longer to begin; see also [Request.TimeByNode].
	//
	// Requests with one key are carried out and answered in the order in which they
	// were sent, unless a request times out or the connection is replaced. A parked
	// [OpQueue] is exempt. Send never blocks and never refuses a deletion for lack of room.
	Send(r *Request)

	// Close stops the node. Requests not yet answered are answered soon, with
	// ErrClosed: VoteUnknown if they have begun, also VoteQueued if they are parked,
	// VoteNotSent otherwise, as are those sent later. Close does not wait for the
	// network. Closing again does nothing.
	Close() error
}

// Errors in answers of nodes.
var (
	// ErrTimeout: the node did not answer within the request's timeout.
	ErrTimeout = errors.New("no answer within the node timeout")
	// ErrBusy: too many requests wait for the node already.
	ErrBusy = errors.New("too many requests wait for this node")
	// ErrUnsupported: the node does not know the operation.
	ErrUnsupported = errors.New("unsupported operation")
	// ErrWithdrawn: the client took the request back before it was sent.
	ErrWithdrawn = errors.New("withdrawn before it was sent")
	// ErrConfig: waiting cannot help; the configuration of the server or of the
	// client must change first. Errors that wrap it from so many nodes that no
	// quorum is left end an acquisition early. See [ConfigError].
	ErrConfig = errors.New("configuration error")
	// ErrClosed: the node or its client is closed or shutting down.
	ErrClosed = errors.New("client closed")
	// ErrInvalid: an argument or an option cannot be used. Nothing was sent.
	ErrInvalid = errors.New("invalid argument")
)

// ConfigError returns an error with the text of err that wraps err and [ErrConfig]; nil
// for nil.
func ConfigError(err error) error {
	if err == nil {
		return nil
	}
	return &configError{err}
}

type configError struct{ error }

func (e *configError) Unwrap() []error { return []error{e.error, ErrConfig} }
