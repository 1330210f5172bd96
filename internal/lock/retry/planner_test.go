package retry

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
)

const ms = time.Millisecond

var (
	held      = Failure{Class: Held, Holder: found("A")}
	heldByB   = Failure{Class: Held, Holder: found("B")}
	maybeHeld = Failure{Holder: found("A"), Unconfirmed: true}
	timeouts  = Failure{Class: NoQuorum}
	stop      = step{stop: true}
)

func newPlanner(p Policy) *planner {
	p.RetryMin, p.RetryMax, p.NodeTimeout = 10*ms, 200*ms, 50*ms
	return &planner{Policy: p}
}

// longest is the largest possible jitter.
func longest(limit time.Duration) time.Duration { return limit - 1 }

func backoff(d time.Duration) step { return step{delay: d, backoff: true} }

func TestThePlannerChoosesTheNextStep(t *testing.T) {
	type try struct {
		failure Failure
		attempt attempt
		class   Class
		step    step
	}
	none, queue, granted := attempt{}, attempt{queueNode: true}, attempt{queueNode: true, granted: true}
	front := func(d time.Duration) step { return step{delay: d - 1, queue: true, front: true} }
	skipped := Failure{Class: NoQuorum, skippedSuspects: true}
	for _, c := range []struct {
		name   string
		policy Policy
		tries  []try
	}{
		{"TryAcquire stops at a holder", Policy{}, []try{{held, queue, Held, stop}}},
		{"a permanent failure stops Acquire", Policy{Wait: true}, []try{{Failure{Class: NoQuorum, permanent: true}, queue, NoQuorum, stop}}},
		{"backoff doubles up to RetryMax", Policy{Wait: true, Polling: true}, []try{
			{held, queue, Held, backoff(20 * ms)}, {held, queue, Held, backoff(40 * ms)}, {held, queue, Held, backoff(80 * ms)},
			{held, queue, Held, backoff(160 * ms)}, {held, queue, Held, backoff(200 * ms)},
		}},
		{"timeouts double the backoff too", Policy{Wait: true}, []try{
			{timeouts, queue, NoQuorum, backoff(20 * ms)}, {timeouts, queue, NoQuorum, backoff(40 * ms)},
		}},
		{"Attempts counts series", Policy{Wait: true, Attempts: 2}, []try{
			{Failure{}, none, Undecided, step{delay: 2*ms - 1}}, {held, queue, Held, backoff(20 * ms)}, {held, queue, Held, stop},
		}},
		{"SkipHeld stops when one holder stays for NodeTimeout", Policy{Wait: true, SkipHeld: true}, []try{
			{held, queue, Held, backoff(75 * ms)}, {heldByB, attempt{now: 60 * ms}, Held, backoff(75 * ms)},
			{heldByB, attempt{now: 110*ms - 1}, Held, backoff(75 * ms)}, {heldByB, attempt{now: 110 * ms}, Held, stop},
		}},
		{"a possible holder that stays is a holder", Policy{}, []try{
			{maybeHeld, queue, Undecided, step{delay: 2*ms - 1}}, {maybeHeld, attempt{now: 50 * ms}, Held, stop},
		}},
		{"skipped suspects get one retry", Policy{}, []try{{skipped, none, Undecided, step{delay: 2*ms - 1}}, {skipped, none, NoQuorum, stop}}},
		{"the split window covers two round trips", Policy{}, []try{{Failure{}, attempt{roundTrip: 30 * ms}, Undecided, step{delay: 60*ms - 1}}}},
		{"TryAcquire spends a split delay in the queue", Policy{}, []try{
			{Failure{}, queue, Undecided, step{queue: true, queueFor: 4*ms - 1}},
			{Failure{}, granted, Undecided, step{delay: 4*ms - 1, queue: true, front: true, queueFor: 2 * ms}},
		}},
		{"Polling never queues", Policy{Polling: true}, []try{{Failure{}, queue, Undecided, step{delay: 2*ms - 1}}}},
		{"Acquire queues after one split", Policy{Wait: true}, []try{{Failure{}, queue, Split, step{queue: true}}}},
		{"an overtaken waiter backs off for each holder", Policy{Wait: true}, []try{
			{held, granted, Held, front(2 * ms)}, {held, granted, Held, front(4 * ms)}, {heldByB, granted, Held, front(2 * ms)},
			{heldByB, attempt{queueNode: true, granted: true, roundTrip: 40 * ms}, Held, front(50 * ms)},
		}},
		{"an overtaken waiter lets a holder that stays repair the queue node", Policy{Wait: true}, []try{
			{held, granted, Held, front(2 * ms)},
			{held, attempt{queueNode: true, granted: true, now: 50 * ms}, Held, step{delay: 4*ms - 1, awaitRepair: true, queue: true, front: true}},
		}},
	} {
		p := newPlanner(c.policy)
		for i, try := range c.tries {
			try.attempt.jitter = longest
			assert.Equal(t, try.step, p.next(&try.failure, try.attempt), "%s: try %d", c.name, i)
			assert.Equal(t, try.class, try.failure.Class, "%s: try %d", c.name, i)
		}
	}
}

func TestAnExtensionProvesAHolderOnlyWhileItsValueIsInSight(t *testing.T) {
	for _, outage := range []bool{false, true} {
		p := newPlanner(Policy{Wait: true, SkipHeld: true, Confirm: true})
		fail := func(f Failure, now time.Duration) step { return p.next(&f, attempt{now: now, jitter: longest}) }

		fail(maybeHeld, 0)
		for _, left := range []time.Duration{time.Second, 2 * time.Second} {
			p.holder.observeTTLs(nodeset.Complete{{Found: maybeHeld.Holder, Left: left}}, 0)
		}
		if outage {
			fail(timeouts, time.Second)
		}
		assert.Equal(t, !outage, fail(maybeHeld, 10*time.Second).stop, "outage: %t", outage)
	}
}

func TestASeriesEndsAfterEightUndecidedAttempts(t *testing.T) {
	for _, c := range []struct {
		failure Failure
		want    Class
	}{
		{Failure{}, Split},
		{maybeHeld, Held},
		{Failure{holderUnknown: true}, NoQuorum},
		{Failure{FenceConflict: true}, NoQuorum},
	} {
		p, a := newPlanner(Policy{}), attempt{jitter: longest}
		for i := range 7 {
			f := c.failure
			assert.Equal(t, i == 0, p.waitsForSuspects())
			assert.Equal(t, step{delay: 2*ms<<i - 1}, p.next(&f, a))
		}
		assert.Equal(t, stop, p.next(&c.failure, a))
		assert.Equal(t, c.want, c.failure.Class)
	}
}
