package redis_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// shortPause is long enough for a request to time out, but is not an outage.
const shortPause = 90 * time.Millisecond

func TestShortPauseKeepsConnections(t *testing.T) {
	const rtt = 2 * time.Millisecond
	for _, paused := range []int{1, 2, 3} {
		t.Run(fmt.Sprint("paused=", paused), func(t *testing.T) {
			onEachLoad(t, []int{1, 16}, func(t *testing.T, callers int, opts *redlock.Options) {
				masters := startEmbedded(t, 3)
				nodes := withRTT(t, masters, rtt)
				handshakes := countHandshakes(nodes)
				opts.RetryFor = -1 // the pause lasts until the calls have failed
				client := settledClient(t, nodes, opts)
				before := handshakes.Load()
				for range 3 {
					hang(masters[:paused], func() {
						resume := time.After(shortPause)
						concurrently(callers, func(i int) {
							arrivals(i, 20*time.Millisecond)()
							if err := acquireAndRelease(t.Context(), client, callers+i); paused == 1 {
								assert.NoError(t, err)
							} else {
								assert.ErrorIs(t, err, redlock.ErrNoQuorum)
							}
						})
						<-resume
					})
					assertOneRoundTrip(t, client, callers, rtt)
					time.Sleep(2 * time.Second)
					require.Zero(t, handshakes.Load()-before, "new connections")
					eventuallyGone(t, masters, "job-*", 0)
				}
			})
		})
	}
}

func TestRetriesOutlastAShortPauseOnTheSameConnections(t *testing.T) {
	const rtt = 2 * time.Millisecond
	onEachLoad(t, []int{1, 16}, func(t *testing.T, callers int, opts *redlock.Options) {
		masters := startEmbedded(t, 3)
		nodes := withRTT(t, masters, rtt)
		handshakes := countHandshakes(nodes)
		client := settledClient(t, nodes, opts)
		before := handshakes.Load()

		var calls sync.WaitGroup
		hang(masters, func() {
			for i := range callers {
				calls.Go(func() {
					arrivals(i, 20*time.Millisecond)()
					assert.NoError(t, acquireAndRelease(t.Context(), client, i))
				})
			}
			time.Sleep(shortPause)
		})
		calls.Wait()

		time.Sleep(2 * time.Second)
		assert.Zero(t, handshakes.Load()-before, "new connections")
		eventuallyGone(t, masters, "job-*", 0)
	})
}

func TestSoakShortPauseKeepsTheConnectionsOfManyClients(t *testing.T) {
	soak.Only(t)
	onPlainAndTLS(t, 3, func(t *testing.T, masters []master, nodes []*redis.Options) {
		handshakes := countHandshakes(nodes)
		clients := make([]*redlock.Client, 200)
		for i := range clients {
			clients[i] = newClient(t, nodes, nil)
			reach(t, clients[i], "", masters...)
		}
		before, timing := handshakes.Load(), soak.Begin(t)
		var during sync.WaitGroup
		hang(masters, func() {
			for i, client := range clients {
				during.Go(func() {
					arrivals(i, shortPause)()
					_ = acquireAndRelease(t.Context(), client, len(clients)+i) // early tries time out
				})
			}
			time.Sleep(shortPause)
		})
		var after errorCount
		concurrently(len(clients), func(i int) {
			pause := arrivals(i, 400*time.Millisecond)
			for range 5 {
				pause()
				after.add(acquireAndRelease(t.Context(), clients[i], i))
			}
		})
		during.Wait()
		assert.NoError(timing, after.err())
		assert.Zero(timing, handshakes.Load()-before, "new connections")
	})
}
