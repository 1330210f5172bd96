package redisnode_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/proto"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// These tests use scripted Cluster replies. tests/integration/cluster uses real Clusters.

const (
	shardA, shardB = "a:1", "b:1" // never dialed
	replyTryAgain  = "-TRYAGAIN Multiple keys request during rehashing of slot\r\n"
)

// A stubCluster has one master, which owns all slots, and a second server.
type stubCluster struct {
	*fixture

	mu      sync.Mutex
	master  string
	replica string // listed in the slot map, unless it is empty or the master
	hung    string // a server whose dials never end
	dead    map[string]bool
	peers   map[string]*peer // the latest connection for commands, by address
	reads   int              // how often the slot map was read

	impostors  map[string]func() string // by address: replaces the reply to CLUSTER SLOTS
	uptimes    map[string]time.Duration // by address: the uptime in the reply to INFO
	subscribed bool                     // a server has received SUBSCRIBE
}

func withStubCluster(t *testing.T, test func(t *testing.T, c *stubCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &stubCluster{master: shardA, replica: shardB, dead: map[string]bool{}, peers: map[string]*peer{}}
		c.fixture = &fixture{Node: c.open(t, shardA, shardB)}
		require.NoError(t, c.Connect(t.Context()))
		test(t, c)
	})
}

func (c *stubCluster) open(t *testing.T, seeds ...string) node.Node {
	n := redisnode.Open(
		nodelist.Address{Options: &redis.Options{Dialer: c.dial}, Seeds: seeds},
		redisnode.Settings{NodeTimeout: nodeTimeout, ConnectTimeout: connectTimeout, TCPKeepAlive: 6 * pingAfter, Fencing: true},
	)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	return n
}

func (c *stubCluster) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	c.mu.Lock()
	dead, hung := c.dead[addr], c.hung == addr
	c.mu.Unlock()
	switch {
	case dead:
		return nil, syscall.ECONNREFUSED
	case hung:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	var p *peer
	p, conn := newPeer(stubConfig{refuse: func(command string) string {
		c.mu.Lock()
		defer c.mu.Unlock()
		switch command {
		case "script":
			c.peers[addr] = p
		case "subscribe":
			c.subscribed = true
		case "info":
			return serverInfo(addr, c.uptimes[addr])
		case "cluster":
			c.reads++
			if reply := c.impostors[addr]; reply != nil {
				return reply()
			}
			return slotMap("id", slices.Compact([]string{c.master, cmp.Or(c.replica, c.master)})...)
		}
		return ""
	}})
	return conn, nil
}

// slotMap returns a reply to CLUSTER SLOTS with one shard, whose master is the first server. Each
// server's ID consists of idPrefix and its address.
func slotMap(idPrefix string, servers ...string) string {
	fields := []string{proto.Int(0), proto.Int(cluster.Slots - 1)}
	for _, addr := range servers {
		fields = append(fields, proto.Array(proto.String(addr[:1]), proto.Int(1), proto.String(idPrefix+addr)))
	}
	return proto.Array(proto.Array(fields...))
}

// serverInfo returns a reply to INFO server.
func serverInfo(runID string, uptime time.Duration) string {
	return proto.String(fmt.Sprintf("run_id:%s\r\nuptime_in_seconds:%d\r\n", runID, uptime/time.Second))
}

func (c *stubCluster) peer(addr string) *peer {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peers[addr]
}

// kill closes the connection to addr and refuses new connections. The slot map then names master.
func (c *stubCluster) kill(addr, master string) {
	c.mu.Lock()
	c.dead[addr], c.master = true, master
	c.mu.Unlock()
	if p := c.peer(addr); p != nil {
		_ = p.Close()
	}
	synctest.Wait()
}

// reloadAfter waits for d, and then makes the node read the slot map again. The node does that only
// if its map is older than 5 s.
func (c *stubCluster) reloadAfter(d time.Duration) {
	time.Sleep(d)
	c.Node.(*redisnode.Cluster).Masters()
	synctest.Wait()
}

func redirection(kind, addr string) string {
	return fmt.Sprintf("-%s %d %s\r\n", kind, cluster.Slot("job"), addr)
}

func fenced(op node.Op) node.Command {
	return node.Command{Op: op, Key: "job", Value: "ours", TTL: ttl, Fences: "fences", Stripe: 7, Fence: 1}
}

func TestMovedChangesTheRouteAndAskDoesNot(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		a := c.peer(shardA)
		answer := c.acquire("job", "ours")
		a.reply(redirection("ASK", shardB))
		b := c.peer(shardB)
		b.expect(t, "asking", "set")
		b.reply(replyOK + replyOK)
		requireVote(t, node.VoteYes, answer)

		answer = c.acquire("job", "ours")
		a.reply(redirection("MOVED", shardB))
		b.reply(replyOK)
		requireVote(t, node.VoteYes, answer)
		c.acquire("job", "ours")
		a.expect(t, "set", "set")
		b.expect(t, "set", "set")
		assert.False(t, a.isClosed())
	})
}

// With the first server's uptime, a master that has just restarted would pass the restart guard.
func TestARedirectedRequestHasTheUptimeOfTheServerThatExecutedIt(t *testing.T) {
	for kind, replies := range map[string]string{"MOVED": replyOK, "ASK": replyOK + replyOK} {
		withStubCluster(t, func(t *testing.T, c *stubCluster) {
			c.change(func() { c.uptimes = map[string]time.Duration{shardA: time.Hour, shardB: 5 * time.Second} })
			guarded := c.open(t, shardA)
			guarded.(node.UptimeReporter).ReportUptime()
			require.NoError(t, guarded.Connect(t.Context()))

			answer := (&fixture{Node: guarded}).acquire("job", "ours")
			c.peer(shardA).reply(redirection(kind, shardB))
			c.peer(shardB).reply(replies)
			vote := requireVote(t, node.VoteYes, answer)
			assert.Equal(t, shardB, vote.RunID, kind)
			assert.Equal(t, 4*time.Second, vote.Uptime, "%s: the server's first second does not count", kind)
		})
	}
}

func TestRedirectionsAreLimited(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		before, answer := c.reads, c.acquire("job", "ours")
		for range 1 + 8 {
			c.peer(shardA).expect(t, "set")
			c.peer(shardA).reply(redirection("MOVED", ":1")) // an empty host means the replying server's host
		}
		assert.ErrorIs(t, requireVote(t, node.VoteNotSent, answer).Err, cluster.ErrMigrating)
		time.Sleep(time.Second)
		synctest.Wait()
		assert.Equal(t, before+1, c.reads, "the redirections share one reload")
	})
}

func TestARedirectionAfterTheTimeoutIsNotFollowed(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		requireTimeout(t, node.VoteUnknown, nodeTimeout, c.acquire("job", "ours"))
		c.peer(shardA).reply(redirection("MOVED", shardB))
		assert.Nil(t, c.peer(shardB))
	})
}

func TestExtendAndReleaseAreRetriedWithOnlyTheLockKey(t *testing.T) {
	release := node.Command{Op: node.OpRelease, Key: "job", Value: "ours", Pass: true}
	for _, tc := range []struct {
		command       node.Command
		second, reply string
	}{
		{fenced(node.OpExtend), cluster.CounterKey("fences", cluster.Slot("job")), replyTryAgain},
		{node.Command{Op: node.OpMark, Key: "job", Value: "ours", TTL: ttl}, cluster.QueueKey("job"), replyTryAgain},
		{release, cluster.QueueKey("job"), replyTryAgain},
		{release, cluster.QueueKey("job"), "-NOPERM No permissions to access a key\r\n"},
	} {
		withStubCluster(t, func(t *testing.T, c *stubCluster) {
			a, answer := c.peer(shardA), c.send(tc.command)
			assert.Equal(t, []string{"2", "job", tc.second}, (<-a.commands)[2:5])
			a.reply(tc.reply)
			assert.Equal(t, []string{"1", "job", "ours"}, (<-a.commands)[2:5])
			a.reply(replyOne)
			requireVote(t, node.VoteYes, answer)
		})
	}
}

// Reporting success would leave the entry in the queue, where a later grant would block the lock
// until it expires.
func TestLeavingAQueueFailsWhileTheQueueMigrates(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		answer := c.send(node.Command{Op: node.OpRelease, Key: "job", Value: "waiter", Pass: true, TTL: time.Second})
		c.peer(shardA).reply(replyTryAgain)
		c.peer(shardA).reply(proto.String("holder"))
		assert.ErrorIs(t, requireVote(t, node.VoteNotSent, answer).Err, cluster.ErrMigrating)
	})
}

func TestADeniedAskingIsAConfigurationError(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		answer := c.acquire("job", "ours")
		c.peer(shardA).reply(redirection("ASK", shardB))
		c.peer(shardB).reply("-NOPERM this user has no permissions to run the 'asking' command\r\n" + redirection("MOVED", shardA))
		err := requireVote(t, node.VoteError, answer).Err
		assert.ErrorIs(t, err, node.ErrConfig)
		assert.ErrorContains(t, err, "'asking'")
	})
}

func TestAFencedAcquisitionRetriesWithItsCounterWithinTheTimeout(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		a, start, tries := c.peer(shardA), time.Now(), 0
		for answer := c.send(fenced(node.OpAcquire)); ; tries++ {
			select {
			case command := <-a.commands:
				assert.Equal(t, "2", command[2])
				a.reply(replyTryAgain)
			case last := <-answer:
				assert.ErrorIs(t, last.Err, cluster.ErrMigrating)
				assert.True(t, redisnode.IsTransient(last.Err))
				assert.Less(t, time.Since(start), nodeTimeout)
				assert.Greater(t, tries, 3)
				return
			}
		}
	})
}

func TestTheFirstRequestAfterAFailoverReachesTheNewMaster(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		c.kill(shardA, shardB)
		time.Sleep(time.Hour)
		answer := c.acquire("job", "ours")
		c.peer(shardB).reply(replyOK)
		requireVote(t, node.VoteYes, answer)
	})
}

func TestAFormerMasterIsClosedAfterItsRequestsHaveDrained(t *testing.T) {
	const drainTime = time.Minute
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		former := c.peer(shardA)
		pending := c.sendWithin(2*drainTime, *acquisition("job"))
		c.change(func() { c.master, c.replica = shardB, "" })
		c.reloadAfter(10 * time.Second)
		require.Equal(t, []string{shardB}, c.Node.(*redisnode.Cluster).Masters())

		c.reloadAfter(drainTime / 2)
		require.False(t, former.isClosed(), "a request is pending")
		former.reply(replyOK)
		requireVote(t, node.VoteYes, pending)

		c.reloadAfter(drainTime)
		assert.True(t, former.isClosed())
		assert.False(t, c.peer(shardB).isClosed())
	})
}

func TestALongRequestDoesNotWaitForASilentFormerMaster(t *testing.T) {
	const timeout = 30 * nodeTimeout
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		time.Sleep(time.Second) // the slot map may be reloaded again
		c.mu.Lock()
		c.hung, c.master = shardA, shardB
		c.mu.Unlock()

		c.bePatient()
		began := time.Now()
		requireVote(t, node.VoteUnknown, c.sendWithin(timeout, *acquisition("job")))
		assert.Less(t, time.Since(began), timeout*3/4)
	})
}

func TestALongRequestToAShardThatNeverConnectsKeepsItsTimeout(t *testing.T) {
	const timeout = 30 * nodeTimeout
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		c.change(func() { c.hung, c.master, c.replica = shardB, shardB, shardA })
		c.reloadAfter(10 * time.Second)
		c.bePatient()
		requireTimeout(t, node.VoteNotSent, timeout, c.sendWithin(timeout, *acquisition("job")))
	})
}

func TestConnectDoesNotWaitOutAHungFormerMaster(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		c.mu.Lock()
		c.hung, c.master = shardA, shardB
		c.mu.Unlock()
		time.Sleep(pingAfter)
		start := time.Now()
		require.NoError(t, c.Connect(t.Context()))
		assert.Less(t, time.Since(start), time.Second)
	})
}

// Without failing fast, every split vote and every waiter on that shard would wait for a timeout.
func TestAHungShardFailsAtOnceUntilItRecovers(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		c.mu.Lock()
		c.hung = shardA
		c.mu.Unlock()
		requireTimeout(t, node.VoteUnknown, nodeTimeout, c.acquire("job", "ours"))
		time.Sleep(maxSilence)
		for range 20 {
			time.Sleep(400 * time.Millisecond)
			requireTimeout(t, node.VoteNotSent, 0, c.acquire("job", "ours"))
			requireTimeout(t, node.VoteNotSent, 0, c.send(node.Command{Op: node.OpQueue, Key: "job", Value: "ours", TTL: ttl}))
		}
		c.mu.Lock()
		c.hung = ""
		c.mu.Unlock()
		for start := time.Now(); !c.Ready(); time.Sleep(100 * time.Millisecond) {
			require.Less(t, time.Since(start), 2*time.Second)
			requireVote(t, node.VoteNotSent, c.acquire("job", "ours"))
		}
		answer := c.acquire("job", "ours")
		c.peer(shardA).reply(replyOK)
		requireVote(t, node.VoteYes, answer)
	})
}

func TestAClusterThatWasNeverReachedFailsAtOnce(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		c.kill(shardB, shardA)
		unreached, start := &fixture{Node: c.open(t, shardB)}, time.Now()
		for range 2 {
			assert.ErrorIs(t, requireVote(t, node.VoteNotSent, unreached.acquire("job", "ours")).Err, syscall.ECONNREFUSED)
		}
		assert.Zero(t, time.Since(start))
	})
}

func TestAFailureConcernsTheWholeClusterOnlyIfNoServerReplies(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		var failure *cluster.ShardError
		c.kill(shardA, shardA)
		require.ErrorAs(t, requireVote(t, node.VoteNotSent, c.acquire("job", "ours")).Err, &failure)
		assert.Equal(t, shardA, failure.Addr)
		assert.False(t, c.Ready())

		c.kill(shardB, shardA)
		require.ErrorIs(t, c.Connect(t.Context()), syscall.ECONNREFUSED)
		assert.NotErrorAs(t, requireVote(t, node.VoteNotSent, c.acquire("job", "ours")).Err, &failure)
	})
}

func TestASecondNodeForOneClusterSendsNothing(t *testing.T) {
	for _, connected := range []bool{false, true} {
		withStubCluster(t, func(t *testing.T, c *stubCluster) {
			second := &fixture{Node: c.open(t, shardB)}
			if connected {
				require.NoError(t, second.Connect(t.Context()))
			}
			redisnode.Distinguish([]node.Node{c.Node, second.Node})
			require.NoError(t, c.Connect(t.Context()))
			err := requireVote(t, node.VoteNotSent, second.acquire("job", "ours")).Err
			require.ErrorIs(t, err, node.ErrConfig)
			assert.ErrorContains(t, err, "same Cluster as "+shardA)
			assert.False(t, second.Ready())
			c.peer(shardA).expect(t)
		})
	}
}

func TestAServerCanMoveToAnotherCluster(t *testing.T) {
	withStubCluster(t, func(t *testing.T, first *stubCluster) {
		second := &stubCluster{master: shardA, peers: map[string]*peer{}}
		n := second.open(t, shardB)
		redisnode.Distinguish([]node.Node{first.Node, n})
		require.NoError(t, first.Connect(t.Context()))
		first.kill(shardA, "c:1") // the first node is idle, and does not notice
		time.Sleep(time.Minute)
		require.ErrorIs(t, n.Connect(t.Context()), node.ErrConfig)
		require.NoError(t, n.Connect(t.Context()))
	})
}

func TestAPlainAddressOfAClusterGetsAHint(t *testing.T) {
	for _, reply := range []string{redirection("MOVED", shardB), "-CROSSSLOT Keys in request don't hash to the same slot\r\n"} {
		withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
			s.acquire("local", "ours")
			answer := s.acquire("job", "ours")
			p.reply(replyOK + reply)
			err := requireVote(t, node.VoteError, answer).Err
			assert.ErrorContains(t, err, "?cluster=true")
			assert.Equal(t, redis.HasErrorPrefix(err, "CROSSSLOT"), errors.Is(err, node.ErrConfig), "MOVED needs a new connection to confirm it")
		})
	}
}
