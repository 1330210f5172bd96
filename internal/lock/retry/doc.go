// Package retry decides when an acquisition makes its next attempt, and why the last one
// failed. Start with [Loop], whose comment lists the states of an acquisition. A [Follower]
// polls at a waiter's pace, but makes no attempts. A [Budget] decides whether any kind of call
// tries again in an outage, and a [Redialer] finds out for holders and waiters when a failed
// node answers again.
//
// While the nodes keep their keys, nothing here affects safety. Waiting only decides who tries; a
// quorum decides who holds.
//
// # Failed attempts
//
// SET NX does not report whose key is in the way, but the rollback does, so the caller waits
// up to one NodeTimeout for it. Ignoring the client's own leftover keys:
//
//   - One other value on a quorum is a holder.
//   - One other value that could have a quorum together with the silent nodes is retried. It
//     counts as an unconfirmed holder if it persists for NodeTimeout or until the last attempt.
//     With SkipHeld it counts as no quorum instead, unless it is a marker or is being extended.
//   - Too many errors or timeouts, or too little validity, mean that there is no quorum. If that
//     is so only because suspects were not asked, the attempt is retried.
//   - Anything else is a split vote, and is retried. After the last attempt it counts as no
//     quorum if the silent nodes could hide a holder.
//
// # Fairness
//
// After its release has woken another client, a client yields in two ways:
//
//   - For at least a second, its Acquire queues without trying first.
//   - Its calls that do not queue wait until 10 ms after that release.
//
// A waiter that loses the attempt after its grant returns to the front of the queue. Its delay
// before that grows only while the same keys are in its way. If the same holder remains for
// NodeTimeout, the waiter rejoins only after that holder has repaired the queue node or is gone.
// A waiter that gives up before its attempt leaves its place to the next caller of its client.
//
// # Delays in the queue
//
// If a waiter stalls after its grant, the grant expires, and the next poll passes the key on.
// With a hundred waiters, that can take several seconds. A waiter whose subscription is closed
// polls at once.
//
// The key can remain on the queue node after the lock has ended. After 2, 4, 8 and so on polls
// that find the same value, a waiter therefore checks that a quorum still has that value. If
// RetryMax is set, the first waiter checks after every such poll. If no quorum has the value, the
// waiter treats the queue node as failed. The lock can stay unused until that check, or until the
// key expires. A caller that continues another caller's wait starts the count of polls again.
//
// A handoff through the queue takes two round trips. After a wait of about 9 s or more, a PING
// that checks the idle connections usually adds a third round trip.
package retry
