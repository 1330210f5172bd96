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
	"github.com/quorumlock/redlock/internal/testkit/sampling"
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
	sampling.SkipIfReduced(t)
	t.Parallel()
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

func TestTheRetriesOfAReleaseOnOneNodeEndInTime(t *testing.T) {
	for name, fault := range map[string]oneNodeFault{"LOADING": errorReplies(loadingReply, time.Hour), "resets": resets(time.Hour)} {
		for limit := 100 * ms; limit <= time.Second; limit += 100 * ms {
			withNetwork(t, 1, 0, func(t *testing.T, n *network) {
				client := n.client(t, nil)
				lock := mustAcquire(t, client, time.Minute)
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()

				began := time.Now()
				n.beginAtOnce(fault)
				assert.ErrorIs(t, lock.Release(ctx), redlock.ErrNoQuorum, name)

				// The delete may have been lost in the reset, and the pause and the dial before its retry can
				// take over 100 ms. Release documents that it then continues for up to a second.
				if name == "resets" && limit == 100*ms {
					assert.LessOrEqual(t, time.Since(began), limit+time.Second)
					return
				}
				assert.NoError(t, ctx.Err(), "%s, within %v", name, limit)
			})
		}
	}
}

func TestAReleaseOnADeadConnectionKeepsItsRetryAtEveryDeadline(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]oneNodeFault{"both directions": deadConnection, "replies": deadReturnPath} {
		for _, idle := range []time.Duration{0, 6 * time.Second} {
			for limit := time.Duration(0); limit <= time.Second; limit += 20 * ms {
				withNetwork(t, 1, ms, func(t *testing.T, n *network) {
					lock := mustAcquire(t, n.client(t, nil), time.Minute)
					time.Sleep(idle)
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					defer cancel()

					n.beginAtOnce(fault)
					assert.NoError(t, lock.Release(ctx), "%s, idle for %v, within %v", name, idle, limit)
				})
			}
		}
	}
}

func TestAReleaseOnAResetConnectionKeepsItsRetryAtEveryDeadline(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]oneNodeFault{"before the delete": resetBeforeExecution, "after the delete": resetAfterExecution} {
		for _, roundTrip := range []time.Duration{ms, 20 * ms} {
			for limit := time.Duration(0); limit <= 300*ms; limit += 7 * ms {
				withNetwork(t, 1, roundTrip, func(t *testing.T, n *network) {
					lock := mustAcquire(t, n.client(t, nil), time.Minute)
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					defer cancel()

					n.beginAtOnce(fault)
					assert.NoError(t, lock.Release(ctx), "%s, round trip %v, within %v", name, roundTrip, limit)
					assert.Empty(t, n.servers[0].Keys())
				})
			}
		}
	}
}

func TestResumeOnOneNodeOutlastsAStallAtAnyCommand(t *testing.T) {
	forEachCommand(t, stall(2200*ms), func(t *testing.T, n *network) {
		client := n.client(t, nil)
		lock, err := client.Resume(t.Context(), detach(t, mustAcquire(t, client, time.Minute)), time.Minute)
		require.NoError(t, err)
		requireKeyOutlasts(t, n, lock)
		time.Sleep(3 * time.Second) // lets a stall of the last command end
	})
}

// useOtherCalls makes the retried calls that useLock omits. The client needs Fencing.
func useOtherCalls(t *testing.T, client *redlock.Client) {
	ctx := t.Context()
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
}

func TestOtherCallsOnOneNodeOutlastABriefFaultAtAnyCommand(t *testing.T) {
	t.Parallel()
	for name, fault := range briefFaults {
		t.Run(name, func(t *testing.T) {
			forEachCommand(t, fault, func(t *testing.T, n *network) {
				useOtherCalls(t, n.client(t, &redlock.Options{Fencing: true}))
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
	t.Parallel()
	step := 170 * time.Millisecond
	if sampling.Quick() {
		step *= 5
	}

	for _, reply := range []string{"LOADING data", "READONLY replica"} {
		for length := oneNodeRetryFor + 100*time.Millisecond; length < 7*time.Second; length += step {
			withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
				client := n.client(t, nil)
				lock := mustAcquire(t, client, time.Minute)
				n.beginAtOnce(errorReplies(reply, length))
				// The last error reply takes up to a round trip to arrive.
				recovered := time.After(length + time.Millisecond)
				require.ErrorIs(t, lock.Release(t.Context()), redlock.ErrNoQuorum) // its key stays
				<-recovered

				_, err := client.TryAcquire(t.Context(), lockName, time.Minute)
				assert.NoError(t, err, "%s for %v", reply, length)
			})
		}
	}
}
