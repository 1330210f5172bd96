// Package redlock implements a distributed lock on several independent Redis masters, using
// the Redlock algorithm. It is meant for jobs that must not run on two servers at once.
//
//	client, err := redlock.Open([]string{"redis://a:6379", "redis://b:6379", "redis://c:6379"}, nil)
//	...
//	err = client.Do(ctx, "settle", 30*time.Second,
//		func(ctx context.Context, lock *redlock.Lock) error {
//			return settle(ctx) // ctx ends when the lock is lost
//		})
//
// A lock is held while a quorum of the nodes, N/2+1 of N, stores its key. With three or more
// nodes, locking continues while one node is down, and a lock survives a rolling restart even
// without persistence. Other losses of data can admit a second holder; see Guarantees below.
//
// A lock prevents overlap, not repetition. A server whose timer fires after the job has
// finished runs it again. To run a scheduled job once per period, use
// [github.com/quorumlock/redlock/once].
//
// # Start here
//
// Most programs need only these names:
//
//   - [Open] creates a client from the addresses of the nodes.
//   - [NewFromUniversal] creates it from the go-redis clients that a program already has. One
//     node is enough to start with, but we recommend three independent masters.
//   - [Options] configures the client. The defaults suit nodes in one region.
//   - [Client.Do] waits for a lock, runs a function and releases the lock.
//   - [Client.TryDo] does the same, but does not wait for another holder.
//   - [Client.Acquire] returns the lock itself, for work that does not fit into one function.
//   - [Client.TryAcquire] does the same, but does not wait for another holder.
//   - [Lock.KeepAlive] extends a lock from Acquire or TryAcquire until it is released.
//   - [Lock.Release] releases such a lock.
//   - [Lock.Fence] returns the fencing token, with which a store can reject a stale holder.
//   - [ErrHeld] means that another owner has the lock.
//   - [ErrLost] means that the lock ended before the work did.
//   - [Client.Shutdown] finishes pending releases and closes the client.
//
// Beyond those, [Client.DoAll] holds several names at once, [Lock.Detach] and [Client.Resume] move
// a lock to another process, [Client.Lead] elects a leader, and [Trace] feeds logs and metrics.
//
// # Arguments
//
// A call copies the strings and slices that it keeps, so the caller may reuse their memory once the
// call has returned, as Fiber and fasthttp do. The contents of go-redis options are not copied.
//
// The client keeps a call's context while the lock is held or a request is unanswered, so that a
// [Trace], go-redis hooks and custom nodes can read its values. Avoid contexts that a framework
// reuses, such as a *gin.Context.
//
// # Guarantees
//
// No two clients hold the same lock at once, under these assumptions:
//
//   - A0, membership: all clients use the same nodes, key prefix and database numbers. The
//     nodes share no data, and run each command and Lua script atomically. During a change of
//     the nodes, two lists may differ by one node; see docs/runbook.md.
//   - A1, clocks: a client's clock runs at least 1 - Drift.Factor times as fast as a node's.
//     No node's clock is stepped during a lease. No client is paused together with its
//     clock, as can happen to a virtual machine.
//   - A2, memory: throughout a lease, N - quorum + 1 nodes keep its key despite eviction,
//     flushes, failovers and restarts. A node that restarts without its data stays down for
//     the longest TTL in use, unless every client sets [Options].RestartGuard.
//   - A3, network: nothing is assumed. Messages may be lost, delayed, duplicated or reordered.
//   - A4, holders: a holder's actions take effect while its lock is valid.
//
// If an assumption fails, two holders are possible, as with any lease. Where correctness is
// at stake, the store must also reject stale writers. [Options].LossGuard relaxes A1 and A2
// for a single node. Without a guard, a holder that can reach the nodes still survives their
// restarts, one at a time; docs/guarantees.md has the limits.
//
// # Fencing
//
// With [Options].Fencing, each lock has a fencing token, [Lock.Fence], that is greater than
// those of all earlier locks of the same name. A store can use it to reject stale writers.
// The order of the tokens does not depend on A1, A2 or A4, but on:
//
//   - A5, counters: from the earlier acquisition to the end of the later one, N - quorum + 1
//     nodes keep their counters at or above the earlier token. Failing that, the later client's
//     wall clock is ahead of the earlier token, which is a time in microseconds.
package redlock
