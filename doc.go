// Package redlock implements a distributed lock over several independent Redis
// masters using the Redlock algorithm. It is meant for jobs of which only one
// instance may run at a time, and it defines what happens when nodes crash, hang or
// lose data and when callers are cancelled.
//
//	client, err := redlock.Open([]string{"redis://a:6379", "redis://b:6379", "redis://c:6379"}, nil)
//	...
//	err = client.TryDo(ctx, "settle:2026-06-30", 30*time.Second,
//		func(ctx context.Context, lock *redlock.Lock) error {
//			return settle(ctx) // ctx ends when the lock is lost
//		})
//	if errors.Is(err, redlock.ErrHeld) {
//		return nil // another server is already running it
//	}
//
// A lock is held while a quorum of the nodes, N/2+1 of N, keeps its key. No node
// alone can lose it or block it.
//
// # What it promises
//
// No two clients believe that they hold the same lock at once, as long as all of
// this is true:
//
//   - A0, membership: every client is configured with the same nodes, key prefix
//     and database numbers, and they are different servers that share no data.
//   - A1, rates: a client's clock runs at no less than 1 - Drift.Factor times the
//     rate of a node's; nobody steps a node's clock during a lease; a client is
//     not stopped together with its clock (a virtual machine's pause, snapshot or
//     migration).
//   - A2, memory: at every instant of a lease N - quorum + 1 nodes keep its key:
//     no eviction, flush, failover to a replica or restart without data takes
//     more. A node that restarts without its keys stays away for the longest TTL
//     in use, on the slowest clock.
//   - A4, holders: what a holder does takes effect while its lock is valid.
//
// Of the network nothing is assumed (A3): it may lose, delay, double and
// reorder messages. Outside of this two holders are possible, as with any lock
// of this kind; the library then tells a holder as soon as it can know.
//
// A lock stops overlap, not repetition: a server whose timer fires after the
// first has finished runs the job again, unless the job records in its store
// that the period is done. And where correctness is at stake, the store itself
// must refuse stale writers.
//
// # Fencing
//
// With Options.Fencing the store can do so by a number, [Lock.Fence]: that of a lock is
// larger than those of all locks of the name that had been acquired when its
// acquisition began. This does not depend on what makes a lock exclusive, but on
//
//   - A5, counters: from the earlier acquisition to the end of the later one,
//     N - quorum + 1 nodes do not forget how far they had counted; or the later client's
//     wall clock is ahead of the earlier lock's number, which is a time in microseconds.
package redlock
