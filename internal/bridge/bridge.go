// Package bridge gives the packages in internal/jobs the operations that scheduled jobs need beyond
// the public API of a client. Package redlock implements the interfaces here, so this package cannot
// import it.
package bridge

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/nodeset"
)

// JobClientOf takes a *redlock.Client, and returns its [JobClient]. Package redlock sets JobClientOf
// when it is initialized.
var JobClientOf func(client any) any

// A JobClient runs jobs and stores their records. Its type parameters stand for the types of the same
// names in package redlock.
type JobClient[Options, CallOption, DelayedInfo, Lock any] interface {
	Store

	// Check validates the arguments of Do without any I/O, and returns the options of that call.
	Check(name string, ttl time.Duration, call []CallOption) (Options, error)

	// ReplyTime returns how long a healthy node may take to read or write a record.
	ReplyTime() time.Duration

	// UntilShutdown returns a copy of ctx that Shutdown and Close cancel.
	UntilShutdown(ctx context.Context) (context.Context, context.CancelFunc)

	// DoJob is Do, or TryDo without wait. WaitLimit does not end a delay of the loss guard, because
	// other hosts may have left the job to this host. onDelay may be nil, and must not block.
	DoJob(
		ctx context.Context, name string, ttl time.Duration, wait bool, call []CallOption,
		onDelay func(token string, info DelayedInfo), fn func(context.Context, *Lock) error,
	) error
}

// A Store is a client's access to the keys of records and attempts.
type Store interface {
	// Read is Client.Look with each node's reply.
	Read(ctx context.Context, name string) (nodeset.Complete, error)

	// Put stores e on every node that has no such key. The key is not a lock: no guard limits it,
	// the trace does not report it, and a failure does not roll it back. Put sends e even if
	// ctx has ended or the client is shutting down. With one node and the default timeout, it stops
	// waiting for the reply soon after ctx ends.
	//
	// Put succeeds if a quorum has the value afterwards, so it can be retried. It does nothing if e
	// has expired. The error wraps ErrHeld if other values prevent a quorum, and otherwise
	// ErrNoQuorum, ErrInvalid, ErrClosed or the error of ctx.
	Put(ctx context.Context, name string, e lockkey.Entry) (nodeset.Complete, error)
}
