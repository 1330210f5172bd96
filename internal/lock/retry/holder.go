package retry

import (
	"cmp"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
)

// A holder is the value that last stood in the way of an acquisition, and the evidence that
// somebody holds the lock with it. It does no I/O.
//
// A value on a minority of nodes is no such evidence, even if the silent nodes could complete its
// quorum: a release or a crash may have left it behind. But only a live holder extends its key.
type holder struct {
	value     token.Found
	since     time.Duration // when it was first observed, or first seen being extended
	confirmed bool          // at the last observation, a quorum had the value or it was a marker
	extended  bool
	ttls      map[int]time.Duration // by node: the value's remaining TTL at the last inspection

	// These fields outlast a change of value; see grace.go.
	awaitedSince time.Duration // when the caller began to wait for a holder, or 0
	displacedAt  time.Duration // when the restart of a minority may have ended a holder's lock, or 0
}

// observe records that the nodes have shown value, and reports whether they did last time too.
func (h *holder) observe(value token.Found, confirmed bool, now time.Duration) (again bool) {
	if again = value == h.value; !again {
		*h = holder{value: value, since: now, awaitedSince: h.awaitedSince, displacedAt: h.displacedAt}
	}
	h.await(now)
	h.confirmed = confirmed
	return again
}

// await records that a holder is in the caller's way at the given time.
func (h *holder) await(at time.Duration) { h.awaitedSince = cmp.Or(h.awaitedSince, at) }

// observeTTLs records an inspection of the key, and notes whether the value's TTL has grown.
func (h *holder) observeTTLs(replies nodeset.Complete, now time.Duration) {
	if h.ttls == nil {
		h.ttls = map[int]time.Duration{}
	}
	for i, r := range replies {
		if r.Found != h.value {
			continue
		}
		if before, ok := h.ttls[i]; ok && r.Left > before {
			// An attempt also raises the TTL of its queue grant, so the value must persist for
			// another NodeTimeout.
			h.extended, h.since = true, now
		}
		h.ttls[i] = r.Left
	}
}

// loseSight records that no node has shown the value. Its holder may stop unseen, so an earlier extension
// no longer proves that it is alive.
func (h *holder) loseSight() { h.extended, h.ttls = false, nil }

// doubts reports whether value was the last value observed, and there is no evidence of a holder:
// it was not on a quorum, is not a marker, and has not been extended.
func (h *holder) doubts(value token.Found) bool {
	return value.Known && value == h.value && !h.confirmed && !h.extended
}
