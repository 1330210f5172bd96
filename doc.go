// Package redlock implements a distributed lock on several independent Redis masters, using the
// Redlock algorithm. It is meant for jobs that must not run on two servers at once.
//
//	client, err := redlock.Open([]string{"redis://a:6379", "redis://b:6379", "redis://c:6379"}, nil)
//	...
//	err = client.Do(ctx, "settle", 30*time.Second,
//		func(ctx context.Context, lock *redlock.Lock) error {
//			return settle(ctx) // ctx ends when the lock is lost
//		})
//
// A lock is held while a quorum of the nodes, N/2+1 of N, stores its key. One node is enough to start
// with, but with three, locking continues while one node is down.
//
// A lock prevents overlap, not repetition. To run a scheduled job once per period, use
// [github.com/quorumlock/redlock/once].
//
// # Start here
//
//   - [Open] creates a client from addresses, and [NewFromUniversal] from existing go-redis clients.
//     The default [Options] suit nodes in one region.
//   - [Client.Do] waits for a lock, runs a function and releases the lock.
//   - [Client.Acquire] returns the lock itself. Call [Lock.KeepAlive] to extend it, and
//     [Lock.Release] when the work is finished.
//   - [Client.TryDo] and [Client.TryAcquire] return [ErrHeld] instead of waiting for another holder.
//   - [Client.Shutdown] finishes pending releases and closes the client.
//
// # Arguments
//
// The caller may reuse the memory of strings and slices once a call has returned, but not the
// contents of go-redis options. The client keeps a call's context while the lock is held or a request
// is unanswered, so avoid contexts that a framework reuses, such as a *gin.Context.
//
// # Guarantees
//
// No two clients hold the same lock at once, under these assumptions:
//
//   - All clients use the same independent nodes, key prefix and database numbers.
//   - Clock rates agree within [Drift], and no clock jumps or stops.
//   - Nodes do not lose keys early, although a lock normally survives if one node at a time does.
//     Options.RestartGuard and Options.LossGuard cover further losses.
//   - A holder acts only while its lock is valid. To reject the writes of a paused holder, check
//     [Lock.Fence] in the store.
//
// The exact assumptions are in docs/guarantees.md, and the mechanisms are in docs/algorithm.md.
package redlock
