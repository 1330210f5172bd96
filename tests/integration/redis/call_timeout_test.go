package redis_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
)

func longNodeTimeout(o *redlock.Options) { o.NodeTimeout = 4 * time.Second }

func TestCallersWithDifferentNodeTimeoutsAreIndependent(t *testing.T) {
	t.Parallel()
	const rtt, pause = 10 * time.Millisecond, 3 * time.Second
	for name, start := range map[string]struct{ long, short time.Duration }{
		"long first":  {short: time.Millisecond},
		"short first": {long: time.Millisecond},
	} {
		fakeTime.subtest(t, name, func(t *testing.T, l layer) {
			masters := l.start(t, 3)
			client := settledClient(t, withRTT(t, masters, rtt), nil)
			var wg sync.WaitGroup
			hang(masters, func() {
				wg.Go(func() {
					time.Sleep(start.long)
					_, err := client.TryAcquire(t.Context(), "long", time.Minute, longNodeTimeout)
					assert.NoError(t, err, "the nodes replied within this caller's timeout")
				})
				wg.Go(func() {
					time.Sleep(start.short)
					l.within(defaultNodeTimeout, "the call with the default timeout", func() {
						_, err := client.TryAcquire(t.Context(), "short", time.Minute)
						assert.ErrorIs(t, err, redlock.ErrNoQuorum)
					})
				})
				time.Sleep(pause)
			})
			l.within(rtt, "the call with the long timeout", wg.Wait)
		})
	}
}

// A reply that has arrived must be delivered even if a later request is still unanswered.
func TestLongNodeTimeoutDoesNotDelayEarlierReplies(t *testing.T) {
	t.Parallel()
	const rtt = 10 * time.Millisecond
	fakeTime.run(t, func(t *testing.T, l layer) {
		nodes := options(l.start(t, 3))
		for _, o := range nodes {
			addLatency(t, o, rtt).Add(proxy.Fault{
				Kind: proxy.LateDeliver, Min: time.Second,
				Match: func(args []string) bool { return slices.Contains(args, "long") },
			})
		}
		client := settledClient(t, nodes, nil)
		var wg sync.WaitGroup
		for _, name := range []string{"first", "second"} {
			wg.Go(func() {
				l.within(rtt, name, func() {
					_, err := client.TryAcquire(t.Context(), name, time.Minute)
					assert.NoError(t, err)
				})
			})
			time.Sleep(time.Millisecond)
		}
		_, err := client.TryAcquire(t.Context(), "long", time.Minute, longNodeTimeout)
		assert.NoError(t, err)
		wg.Wait()
	})
}
