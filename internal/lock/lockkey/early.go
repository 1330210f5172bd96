package lockkey

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/quorum"
)

// An early attempt saves a round trip when a lock moves between clients. A holder that expects a
// short hold announces it to the first waiter, whose attempt then reaches the nodes just after the
// release. The announcement decides only when a round is sent, and is never a vote.
const (
	earlyRounds  = 4 // the most rounds in one early attempt
	maxHoldTrips = 3 // limits an announced hold, in round trips; longer holds gain less than 20%

	// Below minRoundTrip, an early attempt saves no time, because it waits for minMargin and its
	// timer can be a millisecond late.
	minRoundTrip = 2 * time.Millisecond
	minMargin    = 500 * time.Microsecond
)

// ExpectHold records how long the caller expects to keep the lock, so that a granted attempt can
// announce that time to the next waiter. Zero means unknown.
func (k *Key) ExpectHold(hold time.Duration) { k.hold = hold }

// announcement returns the node.Command.Hold of a granted attempt, or 0 to announce nothing.
func (k *Key) announcement() time.Duration {
	trip, ok := k.earlyRoundTrip()
	if !ok || k.hold == 0 || k.hold >= maxHoldTrips*trip {
		return 0
	}
	return k.hold + max(trip/8, minMargin) // the margin allows for jitter
}

// earlyRoundTrip returns the median latency of the nodes, and whether early attempts are likely to
// help. All nodes must be up, because split votes are more frequent on fewer nodes.
func (k *Key) earlyRoundTrip() (time.Duration, bool) {
	trips := make([]time.Duration, 0, quorum.MaxVoters)
	for _, m := range k.nodes().Members {
		if !m.IsUp() {
			return 0, false
		}
		trips = append(trips, m.Latency())
	}
	slices.Sort(trips)
	median := trips[len(trips)/2]
	// With unequal latencies, the next waiter could take a node that the holder's Delay needs.
	if spread := trips[len(trips)-1] - trips[0]; k.lossGuard && spread > median/4 {
		return 0, false
	}
	return median, median >= minRoundTrip
}

// SetEarly begins the attempt of a queued token that has no grant yet. It sends rounds until a
// quorum accepts the key and the queue node does not refuse it. After a refusal, that node would
// have only a short-lived grant, whose expiry would wake other waiters while the lock is held.
//
// If SetEarly returns true, the caller continues with Start and Set. They see only the last round,
// which may have been lost. Otherwise the token is still queued; see EarlyKeys.
//
// The holder's previous hold must be shorter than three round trips, and all nodes must be up, with
// a median round trip of at least 2 ms. With the loss guard, the round trips must also be within 25%
// of each other, and an early attempt with a bare quorum fails instead of being delayed.
//
// A lost or wrong announcement can only cost time and four more commands per node. The waiter keeps
// its place in the queue, or rejoins at the front.
func (k *Key) SetEarly(ctx context.Context) (bool, error) {
	if _, ok := k.earlyRoundTrip(); !ok {
		return false, nil
	}
	k.early, k.skipSuspects = true, true // the next round is due before a suspect would reply
	defer func() { k.skipSuspects = false }()
	var result Result
	for range earlyRounds {
		k.handoff = k.sendSet()
		result = k.awaitQuorum(ctx, k.handoff)
		if result.Err != nil {
			return false, result.Err
		}
		if result.Won && !k.handoff.state.No().Has(int(k.grantedBy)) {
			return true, nil
		}
		// A failed request may still set the key, so this round is the token's last. If the round
		// was lost, the caller rolls it back.
		if slices.ContainsFunc(result.Replies(), func(r nodeset.Reply) bool { return r.Vote.Failed() }) {
			return true, nil
		}
	}
	if !result.Won {
		k.handoff = nil
	}
	return result.Won, nil
}

// EarlyKeys describes what lost early rounds have left: set is true if some node may have the key,
// and pending is true if a request is still in flight. A waiter must not keep the key on any node,
// because that would block other attempts.
func (k *Key) EarlyKeys() (set, pending bool) {
	k.tracker.mu.Lock()
	defer k.tracker.mu.Unlock()
	return k.early && k.tracker.state.MayBeSet(), k.early && !k.tracker.state.Idle()
}
