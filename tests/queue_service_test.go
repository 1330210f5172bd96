//go:build go1.25

package tests

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/embedded"
	"github.com/quorumlock/redlock/node"
)

const nearRoundTrip = 400 * time.Microsecond

var limitKinds = []limitKind{byWaitLimit, byDeadline, byCancellation, byAcquire}

func TestAServiceKeepsUpBesideWorkersWithLongHolds(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		withOldServers(t, nodes, func(t *testing.T, servers []*embedded.Node) {
			n := newNetwork(t, servers, nearRoundTrip, 0.1)
			load := newLockLoad(t, 12*time.Second)
			turns := load.startWorkers(n.client)
			counts := load.startService(n.client(t, nil), handler(20))
			load.running.Wait()

			assert.GreaterOrEqual(t, counts.share(), 0.95, "%d nodes", nodes)
			assert.GreaterOrEqual(t, turns.Load(), int64(30), "the service's holds leave time for 32 turns")
		})
	}
}

func TestAServiceRecoversFromAHoldThatOutlastsItsRequests(t *testing.T) {
	for name, fault := range map[string]func(c *queueCase, queueNode int){
		"healthy":         func(*queueCase, int) {},
		"queue node down": func(c *queueCase, i int) { c.nodes[i].Down() },
		"queue node slow": func(c *queueCase, i int) { c.nodes[i].Slow(20 * oneWay) },
		"other node hung": func(c *queueCase, i int) { c.nodes[(i+1)%3].Hang() },
	} {
		t.Run(name, func(t *testing.T) {
			withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
				holder := mustAcquire(t, c.client(t, nil), time.Minute)
				load := newLockLoad(t, 30*time.Second)
				load.startWorkers(c.client)
				counts := load.startService(c.client(t, nil), handler(10))

				time.Sleep(time.Second)
				fault(c, c.lead())
				time.Sleep(2 * time.Second)
				require.NoError(t, holder.Release(t.Context()))
				load.running.Wait()

				assert.GreaterOrEqual(t, counts.share(), 0.9)
			})
		})
	}
}

func TestOverloadDoesNotWasteTheTurnsOfAService(t *testing.T) {
	for _, kind := range limitKinds {
		t.Run(string(kind), func(t *testing.T) {
			// servedAt counts from when the oldest requests are expiring, until new requests stop.
			servedAt := func(perSecond float64) (served float64) {
				withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
					load := newLockLoad(t, 8*time.Second)
					load.startWorkers(c.client)
					s := service{perSecond: perSecond, hold: 10 * time.Millisecond, limit: time.Second, limitedBy: kind}
					served = load.servedAfter(3*time.Second, load.startService(c.client(t, nil), s))
				})
				return served
			}

			moderate := servedAt(50)
			assert.Greater(t, moderate, 75.0, "at least four turns of about 20 requests")
			assert.GreaterOrEqual(t, servedAt(1000), 0.8*moderate)
		})
	}
}

func TestOverloadLeavesEachRequestTimeForItsWork(t *testing.T) {
	for _, kind := range limitKinds {
		for _, hold := range []time.Duration{100 * time.Millisecond, 700 * time.Millisecond} {
			withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
				const warmUp = 4 * time.Second
				load := newLockLoad(t, warmUp+30*hold)
				s := service{perSecond: 50, hold: hold, limit: time.Second, limitedBy: kind}
				served := load.servedAfter(warmUp, load.startService(c.client(t, nil), s))

				assert.GreaterOrEqual(t, served, 27.0, "%s: there is time for 30 holds of %v", kind, hold)
			})
		}
	}
}

// Only the caller that holds the first name waits for the second, so no caller can inherit its place.
func TestOverloadLeavesASetTimeToWaitForItsOtherNames(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		load := newLockLoad(t, 30*time.Second)
		load.startWorkers(c.client)
		s := handler(20)
		s.limitedBy = bySet
		served := load.servedAfter(10*time.Second, load.startService(c.client(t, nil), s))

		assert.GreaterOrEqual(t, served, 19.0, "each client has about 21 turns")
	})
}

func TestSteadyRequestsGetAFreeLockWhoseKeyRemainsOnTheQueueNode(t *testing.T) {
	for _, kind := range limitKinds {
		withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
			occupy("leftover", time.Hour, c.nodes...)
			load := newLockLoad(t, 6*time.Second)
			s := service{perSecond: 1000, hold: 10 * time.Millisecond, limit: 500 * time.Millisecond, limitedBy: kind}
			counts := load.startService(c.client(t, nil), s)

			time.Sleep(2 * time.Second)
			queueNode := c.queueNodesUsed()[0]
			for i, n := range c.nodes {
				if i != queueNode {
					n.Delete(lockName)
				}
			}

			assert.Greater(t, load.servedAfter(time.Second, counts), 225.0, "%s: there is time for 250 requests", kind)
		})
	}
}

func TestAQuietClientIsServedBesideOverloadedReplicas(t *testing.T) {
	withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
		n := newNetwork(t, servers, nearRoundTrip, 0.1)
		load := newLockLoad(t, 6*time.Second)
		var replicas []*serviceCounts
		for range 4 {
			replicas = append(replicas, load.startService(n.client(t, nil), handler(100)))
		}
		quiet := load.startService(n.client(t, nil), handler(4))
		load.running.Wait()

		assert.Equal(t, quiet.requests.Load(), quiet.served.Load())
		for _, counts := range replicas {
			assert.Greater(t, counts.served.Load(), int64(145), "an equal share is about 185, and a turn has 25")
		}
	})
}

// The announcements keep released clients in their queue, as tests/integration/upgrade shows.
func TestOnlyATurnThatMayExceedNineGrantsIsAnnounced(t *testing.T) {
	for hold, want := range map[time.Duration]bool{10 * time.Millisecond: true, 60 * time.Millisecond: false} {
		withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
			n := newNetwork(t, servers, nearRoundTrip, 0)
			load := newLockLoad(t, time.Second)
			s := handler(100)
			s.hold = hold
			for range 2 {
				load.startService(n.client(t, nil), s)
			}
			load.running.Wait()

			assert.Equal(t, want, n.announcements.Load() > 0, "holds of %v", hold)
		})
	}
}

func TestFrequentPollsDoNotMistakeALongTurnForABypassedQueue(t *testing.T) {
	for _, retryMax := range []time.Duration{10 * time.Millisecond, 100 * time.Millisecond} {
		t.Run(fmt.Sprint("RetryMax ", retryMax), func(t *testing.T) {
			withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
				load := newLockLoad(t, 3*time.Second)
				for range 2 {
					load.startService(c.client(t, &redlock.Options{RetryMax: retryMax}), handler(100))
					time.Sleep(10 * oneWay)
				}
				load.running.Wait()

				assert.Len(t, c.queueNodesUsed(), 1)
			})
		})
	}
}

// queueNodesUsed returns the indexes of the nodes on which any client has queued.
func (c *queueCase) queueNodesUsed() (used []int) {
	for i, n := range c.nodes {
		if n.Count(node.OpQueue) > 0 {
			used = append(used, i)
		}
	}
	return used
}
