// Package driver defines the interfaces through which package
// [github.com/quorumlock/redlock/chaos/harness] tests a Redis lock. It imports only the standard
// library.
//
// A driver should be a thin adapter that configures its library as production code would. It
// must not add retries or safety margins, because the harness would then test those.
//
// A library cannot be killed or stopped inside the test. The fault "crash-client" therefore calls
// Close without releasing the lock, and "pause-client" stops the holder between checking its lock
// and writing.
package driver

import (
	"context"
	"errors"
	"time"
)

// ErrHeld means that another client has the lock. A driver may wrap it.
var ErrHeld = errors.New("lock is held by another client")

// A Driver connects one client to the nodes. The harness calls it for every client: once to
// measure the lock's speed, once for the scenario, and again after the client has crashed. An error
// ends the run. But nodes may be unreachable after a crash, so the harness then retries until the
// faults and the recovery time are over. The call has no time limit.
type Driver func(ctx context.Context, nodes []Node) (Locker, error)

// A Node is an independent Redis server, reached over plain TCP. Every client has its own
// addresses, which belong to the proxies that inject network faults.
type Node struct {
	Addr               string // host:port
	Username, Password string // empty unless the server requires them
	DB                 int
}

// A Locker is one client of a lock library. The harness makes one call at a time to a Locker and
// its locks, except for Close. Every call must return soon after its context ends. A call that
// ignores its context ends the run with an error, but only after two minutes or more.
type Locker interface {
	// TryAcquire makes one attempt to acquire the lock for ttl. It returns [ErrHeld] if another
	// client has the lock. Other errors are expected during faults and do not end the run.
	// If the lock has no validity left, the harness releases it and reports the number of such
	// calls, which do not fail the run.
	TryAcquire(ctx context.Context, name string, ttl time.Duration) (Lock, error)

	// Close closes the client's connections and stops its goroutines. The harness also calls
	// Close to simulate a crash, so it should not release locks.
	Close() error
}

// A Waiter is a [Locker] that can wait for a lock.
type Waiter interface {
	// Acquire waits until it has the lock, the library gives up, or ctx ends.
	Acquire(ctx context.Context, name string, ttl time.Duration) (Lock, error)
}

// A Lock is a granted lock.
type Lock interface {
	// Remaining returns how much longer the library claims that the lock is valid, or zero or
	// less if it has expired. The harness checks that nobody else holds the lock during that time,
	// unless the lock is released first or a failed Extend gives it up.
	Remaining() time.Duration

	// Release releases the lock. The harness also releases locks that have expired, which must
	// not affect the next holder.
	Release(ctx context.Context) error
}

// An Extender is a [Lock] that can be extended.
type Extender interface {
	// Extend makes the lock valid for ttl from now. Remaining reports the result.
	Extend(ctx context.Context, ttl time.Duration) error
}

// A Fencer is a [Lock] with a fencing token.
type Fencer interface {
	// Fence returns a token that is greater than those of all earlier holders, or 0 if fencing
	// is disabled.
	Fence() int64
}
