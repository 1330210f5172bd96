package tests

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlocktest"
)

// These tests follow "Errors at a deadline" in the comment of Client.Acquire.

const shortLimit = 300 * time.Millisecond

// A waitingCall waits for lockName.
type waitingCall func(ctx context.Context, client *redlock.Client, call ...redlock.CallOption) error

func waitForLock(ctx context.Context, client *redlock.Client, call ...redlock.CallOption) error {
	return client.Do(ctx, lockName, time.Minute, mustNotRun, call...)
}

var waitingCalls = map[string]waitingCall{
	"Do": waitForLock,
	"Polling": func(ctx context.Context, client *redlock.Client, call ...redlock.CallOption) error {
		return waitForLock(ctx, client, append(call, func(o *redlock.Options) { o.Polling = true })...)
	},
	"AcquireAll": func(ctx context.Context, client *redlock.Client, call ...redlock.CallOption) error {
		_, err := client.AcquireAll(ctx, []string{lockName, "zone"}, time.Minute, call...)
		return err
	},
	"once": func(ctx context.Context, client *redlock.Client, call ...redlock.CallOption) error {
		job, err := once.New(client, lockName, once.Day, nil)
		if err != nil {
			return err
		}
		return job.Do(ctx, func(ctx context.Context, _ once.Period, lock *redlock.Lock) error { return mustNotRun(ctx, lock) }, call...)
	},
}

// runOut starts count calls, gap apart, and returns their errors. They are limited to shortLimit, in
// turn by their context and by WaitAtMost.
func runOut(t *testing.T, client *redlock.Client, call waitingCall, count int, gap time.Duration) []error {
	errs := make([]error, count)
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() {
			if i%2 == 1 {
				errs[i] = call(t.Context(), client, redlock.WaitAtMost(shortLimit))
				return
			}
			errs[i] = call(shortContext(t), client)
			assert.ErrorIs(t, errs[i], context.DeadlineExceeded)
		})
		time.Sleep(gap)
	}
	all.Wait()
	return errs
}

func shortContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), shortLimit)
	t.Cleanup(cancel)
	return ctx
}

// forEachWaitingCall runs test for each call, through the real transport, on 1, 3 and 5 nodes.
func forEachWaitingCall(t *testing.T, test func(t *testing.T, n *network, call waitingCall)) {
	for name, call := range waitingCalls {
		for _, nodes := range []int{1, 3, 5} {
			t.Run(fmt.Sprintf("%s on %d", name, nodes), func(t *testing.T) {
				withOldServers(t, nodes, func(t *testing.T, servers []*embedded.Node) {
					test(t, newNetwork(t, servers, 2*time.Millisecond, 0.5), call)
				})
			})
		}
	}
}

func TestEveryCallerAtABusyLockIsToldItsHolder(t *testing.T) {
	t.Parallel()
	forEachWaitingCall(t, func(t *testing.T, n *network, call waitingCall) {
		mustAcquire(t, n.client(t, &redlock.Options{Owner: "holder"}), time.Hour)
		client := n.client(t, nil)
		check := func(count int, gap time.Duration) {
			for _, err := range runOut(t, client, call, count, gap) {
				requireHeldBy(t, "holder", err)
			}
		}

		check(1, 0)
		check(2, shortLimit/2)
		check(50, 20*time.Millisecond)

		for _, server := range n.servers[:len(n.servers)/2] {
			server.Hang()
		}
		check(5, shortLimit/2)
	})
}

func TestEveryCallerInAKnownOutageIsToldSo(t *testing.T) {
	sampling.SkipIfReduced(t)
	t.Parallel()
	for name, fault := range map[string]func(*embedded.Node){"hung": (*embedded.Node).Hang, "down": (*embedded.Node).Down} {
		t.Run(name, func(t *testing.T) {
			forEachWaitingCall(t, func(t *testing.T, n *network, call waitingCall) {
				client := n.client(t, nil)
				for _, server := range n.servers[len(n.servers)/2:] {
					fault(server)
				}
				runOut(t, client, call, 1, oneNodeTimeout+instant) // the longest default timeout

				for _, err := range append(runOut(t, client, call, 50, 20*time.Millisecond), runOut(t, client, call, 20, 900*time.Millisecond)...) {
					assert.NotEmpty(t, requireQuorumError(t, redlock.ErrNoQuorum, err).Nodes)
				}
			})
		})
	}
}

func TestCallsThatAreShorterThanTheTimeoutReportAndTraceAnOutage(t *testing.T) {
	var failed atomic.Int32
	trace := &redlock.Trace{Attempt: func(_ context.Context, i redlock.AttemptInfo) {
		if redlock.Outcome(i.Err) == "no_quorum" {
			failed.Add(1)
		}
	}}
	withFixture(t, 1, &redlock.Options{NodeTimeout: time.Second, Trace: trace}, func(t *testing.T, c *fixture) {
		lock, err := c.client.TryAcquire(t.Context(), "other", time.Minute)
		require.NoError(t, err)
		ticket := detach(t, c.held(time.Minute))
		c.nodes[0].Hang()

		errs := runOut(t, c.client, waitForLock, 2, 0)
		assert.Equal(t, "cancelled", redlock.Outcome(errs[0]), "there is no evidence yet")
		assert.Empty(t, requireQuorumError(t, redlock.ErrNoQuorum, errs[1]).Nodes)
		assert.Zero(t, failed.Load())
		time.Sleep(time.Second)

		errs = runOut(t, c.client, waitForLock, 1, 0)
		assert.EqualValues(t, 1, failed.Load())
		_, lookErr := c.client.Look(shortContext(t), lockName)
		_, resumeErr := c.client.Resume(shortContext(t), ticket, time.Minute)
		for _, err := range append(errs, lookErr, resumeErr, lock.Extend(shortContext(t), time.Minute), c.client.Ping(shortContext(t))) {
			assert.Equal(t, 1, timedOut(requireQuorumError(t, redlock.ErrNoQuorum, err)))
			assert.ErrorIs(t, err, context.DeadlineExceeded)
		}
	})
}

// waitInLine starts a caller of client that waits until the test ends, and lets its polls grow long.
func waitInLine(t *testing.T, client *redlock.Client) {
	go func() { _, _ = client.Acquire(t.Context(), lockName, time.Hour) }()
	time.Sleep(time.Minute)
}

func TestCallersBehindALongPollSeeAnOutageBeginAndEnd(t *testing.T) {
	for name, fault := range map[string]func(*redlocktest.Node){
		"hung":    (*redlocktest.Node).Hang,
		"down":    (*redlocktest.Node).Down,
		"loading": func(n *redlocktest.Node) { n.Answer(errors.New("LOADING")) },
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				mustAcquire(t, c.contender("holder"), time.Hour)
				waitInLine(t, c.client)
				requireHeldBy(t, "holder", waitForLock(shortContext(t), c.client))

				c.each(fault)
				require.ErrorIs(t, c.client.Ping(t.Context()), redlock.ErrNoQuorum)
				requireClass(t, redlock.ErrNoQuorum, waitForLock(shortContext(t), c.client))

				c.each(func(n *redlocktest.Node) {
					n.Answer(nil)
					n.Up()
				})
				requireHeldBy(t, "holder", waitForLock(shortContext(t), c.client))
			})
		})
	}
}

func TestACallerInLineIgnoresARestartWindowThatHasEnded(t *testing.T) {
	for _, nodes := range []int{1, 3, 5} {
		withFixture(t, nodes, guarded(), func(t *testing.T, c *fixture) {
			restart(c.nodes...)
			first := startWaiter(t, c.client)
			require.ErrorIs(t, c.client.Do(shortContext(t), lockName, guard, mustNotRun), redlock.ErrRestarted)

			// The next call begins after the window, and ends before any node has replied again.
			time.Sleep(guardWindow - shortLimit - time.Nanosecond)
			c.each(func(n *redlocktest.Node) { n.Slow(40 * time.Millisecond) })
			time.Sleep(time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			defer cancel()

			err := c.client.Do(ctx, lockName, guard, mustNotRun)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			assert.NotErrorIs(t, err, redlock.ErrNoQuorum)
			assert.NoError(t, (<-first).err)
		})
	}
}

// rejectedClient returns a client whose nodes answer op with err. Its backoff is a minute.
func (c *fixture) rejectedClient(op node.Op, err error) *redlock.Client {
	opts := &redlock.Options{RetryMin: time.Minute, RetryMax: time.Minute}
	return c.interceptedClient(opts, func(_ int, conn node.Node, r *node.Request) {
		n := refusing{Node: conn, op: op, err: err}
		n.Send(r)
	})
}

func TestACallerInLineIgnoresAnEndedOutageOfNodesWithAnotherFault(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		denied := node.ConfigError(errors.New("NOPERM no permissions to run the 'pexpire' command"))
		client := c.rejectedClient(node.OpExtend, denied)
		other, err := client.TryAcquire(t.Context(), "other", time.Minute)
		require.NoError(t, err)
		require.ErrorContains(t, other.Extend(t.Context(), time.Hour), "NOPERM")

		c.each((*redlocktest.Node).Down)
		startWaiter(t, client)
		time.Sleep(time.Second)
		requireClass(t, redlock.ErrNoQuorum, waitForLock(shortContext(t), client))

		c.each((*redlocktest.Node).Up)
		require.NoError(t, client.Ping(t.Context()))
		err = waitForLock(shortContext(t), client)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.NotErrorIs(t, err, redlock.ErrNoQuorum)
	})
}

func TestACallerInLineIsToldThatTheNodesAreStillFull(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		client := c.rejectedClient(node.OpAcquire, errors.New("OOM command not allowed"))
		startWaiter(t, client)
		time.Sleep(time.Second)
		_, err := client.Look(t.Context(), lockName)
		require.NoError(t, err)

		err = waitForLock(shortContext(t), client)
		requireClass(t, redlock.ErrNoQuorum, err)
		assert.ErrorContains(t, err, "OOM")
	})
}

func TestACallerInLineIsToldOfAnOutageIfItsNodesReturnReadOnly(t *testing.T) {
	opts := &redlock.Options{RetryMin: time.Minute, RetryMax: time.Minute}
	withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
		c.each((*redlocktest.Node).Down)
		startWaiter(t, c.client)
		time.Sleep(time.Second)

		// The nodes reject a write, and then answer a read.
		c.each((*redlocktest.Node).Up)
		c.each(func(n *redlocktest.Node) { n.Answer(errors.New("READONLY")) })
		require.ErrorIs(t, c.client.Ping(t.Context()), redlock.ErrNoQuorum)
		c.each(func(n *redlocktest.Node) { n.Answer(nil) })
		_, err := c.client.Look(t.Context(), lockName)
		require.NoError(t, err)

		requireClass(t, redlock.ErrNoQuorum, waitForLock(shortContext(t), c.client))
	})
}

func TestTheEndOfAPollDoesNotHideAnOutage(t *testing.T) {
	withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
		mustAcquire(t, c.contender("holder"), time.Hour)
		waitInLine(t, c.client)
		c.nodes[0].Hang()
		require.ErrorIs(t, c.client.Ping(t.Context()), redlock.ErrNoQuorum)

		for _, err := range runOut(t, c.client, waitForLock, 30, shortLimit) {
			requireClass(t, redlock.ErrNoQuorum, err)
		}
	})
}

func TestALocalHolderOutranksAnOutage(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		_, err := c.client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		c.each((*redlocktest.Node).Down)
		require.ErrorIs(t, c.client.Ping(t.Context()), redlock.ErrNoQuorum)

		requireClass(t, redlock.ErrHeld, waitForLock(shortContext(t), c.client))
	})
}

func TestAnEarlierHolderIsNotNamedIfAnotherClientWasNext(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.orderHandoffs()
		lock := mustAcquire(t, c.contender("gone"), time.Hour)
		waitInLine(t, c.contender("next"))
		waitInLine(t, c.client)
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(instant)

		err := waitForLock(shortContext(t), c.client)
		assert.Contains(t, []string{"", "next"}, requireQuorumError(t, redlock.ErrHeld, err).Holder())
	})
}

// After its release has woken another client, a client queues without an attempt.
func TestACallThatEndsDuringItsFirstPollNamesTheHolder(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.orderHandoffs()
		lock := c.held(time.Hour)
		waitInLine(t, c.contender("next"))
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(instant)

		attempts := c.sent(node.OpAcquire)
		requireHeldBy(t, "next", waitForLock(t.Context(), c.client, redlock.WaitAtMost(100*time.Millisecond)))
		assert.Equal(t, attempts, c.sent(node.OpAcquire))
	})
}

// The set gets its first name at each moment just before the limit, and has no time for the second.
func TestASetReportsTheNameThatHasUsedUpItsTime(t *testing.T) {
	for left := oneWay / 2; left < 6*oneWay; left += oneWay {
		withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
			lock := mustAcquire(t, c.client(t, &redlock.Options{Owner: "holder"}), time.Minute)
			time.AfterFunc(shortLimit-left, func() { assert.NoError(t, lock.Release(t.Context())) })

			_, err := c.client(t, nil).AcquireAll(t.Context(), []string{lockName, "zone"}, time.Minute, redlock.WaitAtMost(shortLimit))
			requireHeldBy(t, "holder", err)
			assert.Equal(t, lockName, quorumError(t, err).Name)
			c.assertNothingLeft(t)
		})
	}
}

func TestASetWithSkipHeldNeverRunsOutOfTimeWithAPossibleHolder(t *testing.T) {
	for limit := oneWay; limit < shortLimit; limit += 2 * oneWay {
		withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
			occupy("leftover", time.Minute, c.nodes[0])
			c.nodes[1].Down()

			_, err := c.client(t, nil).AcquireAll(t.Context(), []string{lockName}, time.Minute, redlock.SkipHeld(), redlock.WaitAtMost(limit))
			requireClass(t, redlock.ErrNoQuorum, err)
		})
	}
}
