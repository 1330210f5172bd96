//go:build go1.25

package tests

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
)

// briefFaults are the faults that a client with one node and default options hides from its callers.
var briefFaults = map[string]oneNodeFault{
	"a stall of 300 ms":        stall(300 * time.Millisecond),
	"200 ms of latency":        addedLatency(200 * time.Millisecond),
	"a reset before execution": resetBeforeExecution,
	"a reset after execution":  resetAfterExecution,
	"resets for 60 ms":         resets(60 * time.Millisecond),
	"a dead connection":        deadConnection,
	"lost replies":             deadReturnPath,
	"a slow connection":        slowConnection(200 * time.Millisecond),
	"slow acquisitions":        slowSets,
	"writes paused for 300 ms": pausedWrites(300 * time.Millisecond),
	"LOADING for 140 ms":       errorReplies("LOADING Redis is loading the dataset in memory", 140*time.Millisecond),
	"READONLY for 100 ms":      errorReplies("READONLY You can't write against a read only replica.", 100*time.Millisecond),
}

// requireKeyOutlasts checks that the lock is held, and that its validity ends before its key does.
func requireKeyOutlasts(t *testing.T, n *network, lock *redlock.Lock) {
	t.Helper()
	require.NoError(t, lock.Err())
	value, _ := n.servers[0].Get(lock.Name())
	require.Contains(t, value, lock.Token())
	left, _ := n.servers[0].PTTL(lock.Name())
	require.Less(t, lock.Remaining(), left)
}

// useLock acquires, extends, keeps alive and releases a lock, and calls before ahead of each step.
func useLock(t *testing.T, n *network, ttl time.Duration, before func(step string)) {
	client := n.client(t, nil)
	before("acquire")
	lock := mustAcquire(t, client, ttl)
	requireKeyOutlasts(t, n, lock)

	before("extend")
	require.NoError(t, lock.Extend(t.Context(), ttl))
	requireKeyOutlasts(t, n, lock)

	before("keep alive")
	require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
	for range 21 {
		time.Sleep(ttl / 10)
		requireKeyOutlasts(t, n, lock)
	}

	before("release")
	require.NoError(t, lock.Release(t.Context()))
	assert.Empty(t, n.servers[0].Keys())
}

func TestALockOnOneNodeOutlastsABriefFaultAtAnyStep(t *testing.T) {
	const idleTime = 6 * time.Second
	for _, ttl := range []time.Duration{time.Second, 2 * time.Second, 5 * time.Second, 30 * time.Second} {
		faults := maps.Clone(briefFaults)
		if ttl == 30*time.Second {
			faults["a stall of 2 s"] = stall(2 * time.Second)
			faults["writes paused for 2 s"] = pausedWrites(2 * time.Second)
		}
		for name, fault := range faults {
			for _, target := range []string{"acquire", "extend", "keep alive", "release"} {
				run := func(connection string, begin func(n *network)) {
					t.Run(fmt.Sprintf("TTL %v, %s, %s, %s", ttl, name, target, connection), func(t *testing.T) {
						withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
							useLock(t, n, ttl, func(step string) {
								if step == target {
									begin(n)
								}
							})
						})
					})
				}

				run("warm", func(n *network) { n.beginAtOnce(fault) })
				if target != "acquire" && ttl < idleTime {
					continue // the lock would expire before its connection is idle
				}
				run("idle", func(n *network) {
					time.Sleep(idleTime)
					n.beginAtOnce(fault)
				})
				run("idle, after the PING", func(n *network) {
					time.Sleep(idleTime)
					n.beginAt(1, fault)
				})
			}
		}
	}
}

func TestAReleaseOnOneNodeOutlastsABriefFaultAfterItsContextHasEnded(t *testing.T) {
	for name, fault := range briefFaults {
		withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
			lock := mustAcquire(t, n.client(t, nil), time.Minute)
			ctx, cancel := context.WithCancel(t.Context())
			cancel()

			n.beginAtOnce(fault)
			assert.NoError(t, lock.Release(ctx), name)
			assert.Empty(t, n.servers[0].Keys(), name)
		})
	}
}

func TestOtherCallsOnOneNodeOutlastABriefFaultAtAnyCommand(t *testing.T) {
	for name, fault := range briefFaults {
		t.Run(name, func(t *testing.T) {
			forEachCommand(t, fault, func(t *testing.T, n *network) {
				ctx, client := t.Context(), n.client(t, &redlock.Options{Fencing: true})
				require.NoError(t, client.Ping(ctx))
				require.NoError(t, client.RaiseFence(ctx, lockName, 1))

				ticket, err := mustAcquire(t, client, time.Minute).Detach()
				require.NoError(t, err)
				_, err = client.Leader(ctx, lockName)
				require.NoError(t, err)
				require.NoError(t, client.ReleaseTicket(ctx, ticket))

				set, err := client.TryAcquireAll(ctx, []string{"a", "b"}, time.Minute, redlock.HoldAtLeast(time.Minute))
				require.NoError(t, err)
				require.NoError(t, set.Release(ctx))

				job, err := once.New(client, "job", once.Day, nil)
				require.NoError(t, err)
				runs := 0
				for range 2 {
					require.NoError(t, job.Do(ctx, func(context.Context, once.Period, *redlock.Lock) error {
						runs++
						return nil
					}))
				}
				assert.Equal(t, 1, runs)
			})
		})
	}
}

func TestWaitersOnOneNodeTakeTurnsThroughABriefFaultAtAnyCommand(t *testing.T) {
	for name, fault := range briefFaults {
		t.Run(name, func(t *testing.T) {
			forEachCommand(t, fault, func(t *testing.T, n *network) {
				first, second := n.client(t, nil), n.client(t, nil)
				var callers sync.WaitGroup
				for _, client := range []*redlock.Client{first, first, second} {
					callers.Go(func() {
						lock, err := client.Acquire(t.Context(), lockName, time.Minute, redlock.WaitAtMost(10*time.Second))
						if assert.NoError(t, err) {
							time.Sleep(100 * time.Millisecond)
							requireKeyOutlasts(t, n, lock)
							assert.NoError(t, lock.Release(t.Context()))
						}
					})
					time.Sleep(10 * time.Millisecond)
				}
				callers.Wait()
			})
		})
	}
}

func TestARepeatedAcquisitionDoesNotTakeItsDelayedKeyForAHolder(t *testing.T) {
	for delay := time.Millisecond; delay < 100*time.Millisecond; delay += 3 * time.Millisecond {
		withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
			client := n.client(t, nil)
			n.beginAtOnce(applyTo(fate{cut: true, replay: delay}, func(first, p packet, _ time.Duration) bool { return p.conn == first.conn }))
			lock, err := client.TryAcquire(t.Context(), lockName, time.Minute)
			require.NoError(t, err, "delay %v", delay)
			require.NoError(t, lock.Release(t.Context()))
			time.Sleep(time.Second)
			assert.Empty(t, n.servers[0].Keys(), "delay %v", delay)
		})
	}
}

func TestTheFirstCallAfterALongErrorOfTheOnlyNodeSucceeds(t *testing.T) {
	for _, reply := range []string{"LOADING data", "READONLY replica"} {
		for length := time.Second; length < 5*time.Second; length += 170 * time.Millisecond {
			withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
				client := n.client(t, nil)
				lock := mustAcquire(t, client, time.Minute)
				n.beginAtOnce(errorReplies(reply, length))
				recovered := time.After(length)
				require.ErrorIs(t, lock.Release(t.Context()), redlock.ErrNoQuorum) // its key stays
				<-recovered

				_, err := client.TryAcquire(t.Context(), lockName, time.Minute)
				assert.NoError(t, err, "%s for %v", reply, length)
			})
		}
	}
}

func TestWhichErrorsAreRetried(t *testing.T) {
	const threeRetries = 150 * time.Millisecond
	explicit := func(o *redlock.Options) { o.NodeTimeout = nodeTimeout }
	for name, c := range map[string]struct {
		nodes int
		opts  redlock.Options
		call  redlock.CallOption
		reply string
		want  time.Duration
	}{
		"LOADING":                  {nodes: 1, reply: "LOADING data", want: threeRetries},
		"CLUSTERDOWN":              {nodes: 1, reply: "CLUSTERDOWN The cluster is down", want: threeRetries},
		"OOM":                      {nodes: 1, reply: "OOM command not allowed"},
		"MISCONF":                  {nodes: 1, reply: "MISCONF cannot persist"},
		"BUSY":                     {nodes: 1, reply: "BUSY running a script"},
		"NOPERM":                   {nodes: 1, reply: "NOPERM no permissions"},
		"two nodes":                {nodes: 2, reply: "LOADING data"},
		"a timeout for the client": {nodes: 1, opts: redlock.Options{NodeTimeout: time.Second}, reply: "LOADING data"},
		"a timeout for the call":   {nodes: 1, call: explicit, reply: "LOADING data"},
	} {
		t.Run(name, func(t *testing.T) {
			withNetwork(t, c.nodes, 0, func(t *testing.T, n *network) {
				ctx, client := t.Context(), n.client(t, &c.opts)
				lock, err := client.TryAcquire(ctx, lockName, time.Minute, c.call)
				require.NoError(t, err)
				n.beginAtOnce(errorReplies(c.reply, time.Hour))

				for i, call := range []func(){
					func() { _, err = client.TryAcquire(ctx, "other", time.Minute, c.call) },
					func() {
						_, err = client.Acquire(ctx, "other", time.Minute, c.call, func(o *redlock.Options) { o.Attempts = 1 })
					},
					func() { err = lock.Extend(ctx, time.Minute) },
					func() { err = lock.Release(ctx) },
				} {
					assert.Equal(t, c.want, durationOf(call), "call %d", i)
					assert.ErrorIs(t, err, redlock.ErrNoQuorum)
					assert.ErrorContains(t, err, c.reply)
				}
			})
		})
	}
}

func TestALimitEndsTheRetries(t *testing.T) {
	const limit = 70 * time.Millisecond
	withNetwork(t, 1, 0, func(t *testing.T, n *network) {
		client := n.client(t, nil)
		lock := mustAcquire(t, client, time.Minute)
		n.beginAtOnce(errorReplies("LOADING data", time.Hour))

		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		var err error
		assert.Equal(t, limit, durationOf(func() { err = lock.Extend(ctx, time.Minute) }))
		assert.ErrorIs(t, err, redlock.ErrNoQuorum)
		assert.ErrorIs(t, err, context.DeadlineExceeded)

		ticket, err := lock.Detach()
		require.NoError(t, err)
		assert.Equal(t, limit, durationOf(func() { _, err = client.Resume(t.Context(), ticket, time.Minute, redlock.WaitAtMost(limit)) }))
		assert.ErrorIs(t, err, redlock.ErrNoQuorum)
		assert.NotErrorIs(t, err, context.DeadlineExceeded)
	})
}
