package tests

import (
	"context"
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestAFollowerSeesEachChangeOnceOnUnequalNodes(t *testing.T) {
	const reads = 4 * nodeTimeout
	for name, fail := range map[string]func(servers []*embedded.Node){
		"healthy":      func([]*embedded.Node) {},
		"fastest down": func(servers []*embedded.Node) { servers[0].Down() },
		"fastest hung": func(servers []*embedded.Node) { servers[0].Hang() },
		"slowest down": func(servers []*embedded.Node) { servers[2].Down() },
	} {
		t.Run(name, func(t *testing.T) {
			withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
				f := follow(t, unevenClient(t, servers, "follower", ms, 7*ms, 15*ms))
				f.expect("", followHandover+reads)
				f.expectNothing(time.Minute)

				first := campaign(t, unevenClient(t, servers, "first", 15*ms, ms, 7*ms), context.Cause)
				f.expect("first", followPoll+reads)
				second := unevenClient(t, servers, "second", 7*ms, 15*ms, ms)
				campaign(t, second, context.Cause)
				fail(servers)
				f.expectNothing(100 * time.Second) // long enough for a periodic read of a quorum

				first.cancel()
				f.expect("second", followPoll+reads)
				third := campaign(t, unevenClient(t, servers, "third", ms, 15*ms, 7*ms), context.Cause)
				f.expectNothing(leaderTTL)

				require.NoError(t, second.Close())
				left, _ := servers[1].PTTL(lockName)
				f.expectNothing(left)
				f.expect("third", followHandover+reads)

				third.cancel()
				f.expect("", followPoll+followHandover+reads)
				f.expectNothing(leaderTTL)
			})
		})
	}
}

func TestAFollowerSendsNoMoreCommandsThanAWaiter(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		nodes, down         int
		ttl, retryMax, span time.Duration
	}{
		{nodes: 1, ttl: time.Minute, span: 3 * time.Minute},
		{nodes: 3, ttl: time.Hour, span: 20 * time.Minute},
		{nodes: 5, ttl: time.Hour, span: 20 * time.Minute},
		{nodes: 3, down: 1, ttl: 10 * time.Second, span: 3 * time.Minute},
		{nodes: 3, ttl: 3 * time.Second, span: 3 * time.Minute},
		{nodes: 3, ttl: 500 * ms, span: 15 * time.Second},
		{nodes: 5, ttl: time.Minute, retryMax: time.Second, span: 15 * time.Second},
	} {
		name := fmt.Sprintf("%d nodes, %d down, TTL %v, RetryMax %v", test.nodes, test.down, test.ttl, test.retryMax)
		t.Run(name, func(t *testing.T) {
			withOldServers(t, test.nodes, func(t *testing.T, servers []*embedded.Node) {
				for _, server := range servers[:test.down] {
					server.Down()
				}
				lock := mustAcquire(t, newTappedClient(t, servers, &redlock.Options{Owner: "leader"}).Client, test.ttl)
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
				opts := &redlock.Options{RetryMax: test.retryMax}
				waiter, observer := newTappedClient(t, servers, opts), newTappedClient(t, servers, opts)
				campaign(t, waiter.Client, context.Cause)
				f := follow(t, observer.Client)
				f.expect("leader", 0)
				time.Sleep(ms) // so that the counters are never read at the instant of a poll

				for range 2 { // the second half does not include the cost of joining the queue
					f.expectNothing(test.span / 2)
					followed, waited := observer.commands.Swap(0), waiter.commands.Swap(0)
					t.Logf("follower %d, waiter %d", followed, waited)
					assert.Positive(t, followed)
					assert.LessOrEqual(t, followed, waited)
				}
			})
		})
	}
}

func TestHandoversCostAFollowerNoMoreThanAWaiter(t *testing.T) {
	const terms = 6
	for _, nodes := range []int{3, 5} {
		for _, term := range []time.Duration{time.Second, 20 * time.Second} {
			t.Run(fmt.Sprintf("%d nodes, terms of %v", nodes, term), func(t *testing.T) {
				withOldServers(t, nodes, func(t *testing.T, servers []*embedded.Node) {
					var leaders []*candidate
					for i := range terms {
						client := newTappedClient(t, servers, &redlock.Options{Owner: fmt.Sprint(i)})
						client.noticeDelay.Store(1) // so that a release reaches every node before the notification
						leaders = append(leaders, campaign(t, client.Client, context.Cause))
						time.Sleep(100 * ms)
					}
					waiter, observer := newTappedClient(t, servers, nil), newTappedClient(t, servers, nil)
					campaign(t, waiter.Client, context.Cause)
					f := follow(t, observer.Client)
					f.expect("0", 0)
					time.Sleep(ms) // so that no handover happens at the instant of a poll
					for _, leader := range leaders[:terms-1] {
						leader.cancel()
						time.Sleep(term)
					}
					t.Logf("follower %d, waiter %d", observer.commands.Load(), waiter.commands.Load())
					assert.Len(t, f.results, terms-1)
					assert.LessOrEqual(t, observer.commands.Load(), waiter.commands.Load())
				})
			})
		}
	}
}

func TestAFollowerOfAnIdleElectionOnlyReadsAQuorum(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		f := follow(t, c.client)
		f.expect("", followHandover)
		f.expectNothing(time.Minute)
		before := c.commands()
		f.expectNothing(10 * followPoll)
		assert.Equal(t, 10*c.client.Quorum(), c.commands()-before)
		assert.Equal(t, c.commands(), c.sent(node.OpLook))
	})
}

func TestAFollowerNoticesChangesWithinItsBounds(t *testing.T) {
	for _, wait := range waitTimes() {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			f := follow(t, c.client)
			f.expect("", followHandover)
			f.expectNothing(wait)
			occupy("first", time.Hour, c.nodes[1:]...) // the first node never has the key
			f.expect("first", followPoll)

			f.expectNothing(wait)
			occupy("crashed", leaderTTL, c.nodes[1:]...)
			expiry := time.Now().Add(leaderTTL)
			f.expect("crashed", followPoll)
			f.expectNothing(time.Until(expiry))
			f.expect("", 2*followHandover)

			occupy("successor", time.Hour, c.nodes...)
			f.expect("successor", 500*ms)
			occupy("successor"+node.MarkSuffix, time.Hour, c.nodes...)
			f.expect("", followPoll+followHandover)
		})
	}
}

func TestAFollowerIsNotMisledByANodeThatMissedTheRelease(t *testing.T) {
	for retryMax, limit := range map[time.Duration]time.Duration{0: 90*time.Second + followPoll, time.Second: 500 * ms} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			occupy("former", time.Hour, c.nodes...)
			f := follow(t, c.client, func(o *redlock.Options) { o.RetryMax = retryMax })
			f.expect("former", 0)
			f.expectNothing(100*time.Second + ms)
			occupy("next", time.Hour, c.nodes[1:]...)
			f.expect("next", limit)
			f.expectNothing(3 * time.Minute)
		})
	}
}

func TestAFollowerReadsAQuorumAfterItsNodeHasRestarted(t *testing.T) {
	for restarted := range 3 { // the follower polls one of these nodes
		withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
			leader := newTappedClient(t, servers, &redlock.Options{Owner: "leader"})
			lock := mustAcquire(t, leader.Client, time.Hour)
			f := follow(t, newTappedClient(t, servers, nil).Client)
			f.expect("leader", 0)
			f.expectNothing(time.Minute)

			servers[restarted].Down()
			require.NoError(t, lock.Release(ctx))
			require.NoError(t, leader.Close())
			servers[restarted].Up()
			f.expect("", followPoll+followHandover)
		})
	}
}

func TestAFollowerReadsAQuorumAfterItsNodeHasMissedAnExtension(t *testing.T) {
	const ttl = time.Minute
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("former", ttl, c.nodes...)
		f := follow(t, c.client)
		f.expect("former", 0)
		occupy("next", time.Hour, c.nodes[1:]...)
		f.expect("next", ttl*4/10+followPoll)
	})
}

func TestAFollowerIgnoresAValueWithoutAQuorum(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("leader", time.Hour, c.nodes...)
		f := follow(t, c.client)
		f.expect("leader", 0)
		for _, n := range c.nodes {
			occupy("candidate", time.Hour, n)
			f.expectNothing(time.Minute)
			occupy("leader", time.Hour, n)
		}
	})
}

func TestAFollowerReportsAHandoverAsOneChange(t *testing.T) {
	for down := range 2 {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			occupy("first", time.Hour, c.nodes...)
			for _, n := range c.nodes[3-down:] {
				n.Down()
			}
			f := follow(t, c.client)
			f.expect("first", 0)
			f.expectNothing(400 * ms)
			c.each((*redlocktest.Node).Forget)
			occupy("second", time.Hour, c.nodes[0])
			f.expectNothing(200 * ms) // the next poll finds the new key on only one node
			occupy("second", time.Hour, c.nodes...)
			f.expect("second", followHandover)
		})
	}
}

func TestAFollowerTellsAnOutageFromNoLeader(t *testing.T) {
	const limit = followPoll + followHandover + nodeTimeout
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("leader", time.Hour, c.nodes[:2]...)
		f := follow(t, c.client)
		f.expect("leader", 0)

		c.nodes[0].Down() // the other nodes disagree, so the leader is unknown
		f.expect(unknownLeader, limit)
		c.each((*redlocktest.Node).Down)
		f.expectNothing(time.Minute)
		c.each((*redlocktest.Node).Up)
		f.expect("leader", limit)

		c.each((*redlocktest.Node).Forget)
		f.expect("", limit)
		c.each((*redlocktest.Node).Down)
		f.expect(unknownLeader, limit)
		c.each((*redlocktest.Node).Up)
		f.expect("", limit)
	})
}

func TestASlowFollowerSkipsToTheCurrentLeader(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("first", time.Hour, c.nodes...)
		next, stop := iter.Pull2(c.client.FollowLeader(ctx, lockName))
		defer stop()
		owner, _, _ := next()
		assert.Equal(t, "first", owner)

		before := c.commands()
		for _, owner := range []string{"second", "third"} {
			occupy(owner, time.Hour, c.nodes...)
			time.Sleep(time.Minute)
		}
		assert.Equal(t, before, c.commands())
		assert.Less(t, durationOf(func() { owner, _, _ = next() }), instant)
		assert.Equal(t, "third", owner)
	})
}

// followErrors runs an iteration to its end, and returns the errors that it has yielded.
func followErrors(results iter.Seq2[string, error]) (errs []error) {
	for _, err := range results {
		if err != nil {
			errs = append(errs, err)
		}
	}
	return errs
}

func TestAnInterruptedFollowerEndsAtOnceWithOneError(t *testing.T) {
	for name, test := range map[string]struct {
		stop func(*redlock.Client, context.CancelFunc)
		want error
	}{
		"cancel":   {func(_ *redlock.Client, cancel context.CancelFunc) { cancel() }, context.Canceled},
		"Close":    {func(c *redlock.Client, _ context.CancelFunc) { _ = c.Close() }, redlock.ErrClosed},
		"Shutdown": {func(c *redlock.Client, _ context.CancelFunc) { _ = c.Shutdown(ctx) }, redlock.ErrClosed},
	} {
		for during, at := range map[string]time.Duration{"read": 10 * ms, "handover": 100 * ms, "sleep": 500 * ms, "poll": 800 * ms} {
			t.Run(name+" during "+during, func(t *testing.T) {
				withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
					c.each(func(n *redlocktest.Node) { n.Slow(20 * ms) })
					ctx, cancel := context.WithCancel(ctx)
					defer cancel()
					time.AfterFunc(at, func() { test.stop(c.client, cancel) })
					var errs []error
					assert.Equal(t, at, durationOf(func() { errs = followErrors(c.client.FollowLeader(ctx, lockName)) }))
					require.Len(t, errs, 1)
					require.ErrorIs(t, errs[0], test.want)
					require.NotErrorIs(t, errs[0], redlock.ErrNoQuorum)
				})
			})
		}
	}
}

func TestFollowLeaderRejectsInvalidArguments(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		for _, results := range []iter.Seq2[string, error]{
			c.client.FollowLeader(ctx, ""),
			c.client.FollowLeader(ctx, lockName, func(o *redlock.Options) { o.RetryMax = -1 }),
			(*redlock.Client)(nil).FollowLeader(ctx, lockName),
		} {
			errs := followErrors(results)
			require.Len(t, errs, 1)
			requireClass(t, redlock.ErrInvalid, errs[0])
		}
		assert.Zero(t, c.commands())
	})
}
