package tests

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/redisnodetest"
	"github.com/quorumlock/redlock/node"
)

// Redis reports its uptime in whole seconds, so the rounding error depends on the fraction of a
// second at which it starts and at which the client connects.
func TestARedisNodeVotesWithinASecondAfterTheWindow(t *testing.T) {
	offsets := []time.Duration{0, time.Millisecond, 500 * time.Millisecond, 999 * time.Millisecond}
	for _, startsAt := range offsets {
		for _, askedAfter := range append(offsets, 1001*time.Millisecond, 10*time.Second) {
			t.Run(fmt.Sprint(startsAt, " ", askedAfter), func(t *testing.T) {
				withOldServers(t, 1, func(t *testing.T, servers []*embedded.Node) {
					server := servers[0]
					client := guardedRedisClient(t, server.Options())
					mustAcquire(t, client, guard) // opens a connection before the restart

					time.Sleep(startsAt)
					server.Down()
					server.Forget()
					server.Up()
					votesAt := time.Now().Add(guardWindow)
					time.Sleep(askedAfter)

					_, err := client.Acquire(t.Context(), lockName, guard)
					require.NoError(t, err)
					assert.WithinRange(t, time.Now(), votesAt, votesAt.Add(time.Second+20*time.Millisecond))
				})
			})
		}
	}
}

func TestACommandHasTheUptimeOfWhenItWasSent(t *testing.T) {
	withOldServers(t, 1, func(t *testing.T, servers []*embedded.Node) {
		n := redisnodetest.New(servers[0].Options())
		redisnode.SetPatient([]node.Node{n}, true)
		defer n.Close()
		n.(node.UptimeReporter).ReportUptime()
		require.NoError(t, n.Connect(t.Context()))

		time.Sleep(time.Second)
		servers[0].Hang()
		answers := make(chan node.Answer, 1)
		n.Send(node.NewRequest(&node.Command{Op: node.OpLook, Key: lockName}, time.Minute, func(a node.Answer) { answers <- a }))
		time.Sleep(time.Second)
		servers[0].Resume()
		assert.Equal(t, 2*guard, (<-answers).Uptime, "the first second does not count")
	})
}

func TestTheErrorNamesANegativeUptime(t *testing.T) {
	withOldServers(t, 1, func(t *testing.T, servers []*embedded.Node) {
		servers[0].Clock().Step(-time.Hour - 2*guard)
		client := guardedRedisClient(t, servers[0].Options())
		_, err := client.TryAcquire(t.Context(), lockName, guard)
		require.ErrorIs(t, err, redlock.ErrRestarted)
		assert.Regexp(t, `negative uptime of -1h0m0s; only this connection votes in [\d.ms]+$`, err.Error())
		assert.ErrorContains(t, client.Health()[0].Err, "negative uptime")

		time.Sleep(guardWindow)
		mustAcquire(t, client, guard)
	})
}

func aliasOf(server *embedded.Node, name string, db int) *redis.Options {
	opt := server.Options()
	opt.Addr, opt.DB = name, db
	return opt
}

func TestTwoAddressesOfOneServerCountOnce(t *testing.T) {
	for db := range 2 {
		withOldServers(t, 2, func(t *testing.T, servers []*embedded.Node) {
			client := guardedRedisClient(t, aliasOf(servers[0], "a.invalid:1", 0), aliasOf(servers[0], "b.invalid:1", db), servers[1].Options())
			for range 20 {
				lock := mustAcquire(t, client, guard)
				synctest.Wait() // otherwise the release could withdraw an unsent request to an alias
				require.NoError(t, lock.Release(t.Context()))
			}
			synctest.Wait()
			var faulty []string
			for _, h := range client.Health() {
				if h.State != redlock.NodeUp {
					faulty = append(faulty, h.String())
					require.ErrorIs(t, h.Err, node.ErrConfig)
				}
			}
			require.Len(t, faulty, 1)
			assert.Regexp(t, `^[ab].invalid:1: faulty: same server as [ab].invalid:1`, faulty[0])

			lock := mustAcquire(t, client, guard)
			servers[1].Down()
			requireClass(t, redlock.ErrNoQuorum, lock.Extend(t.Context(), guard))
			_, err := client.TryAcquire(t.Context(), "other", guard)
			requireClass(t, redlock.ErrNoQuorum, err)
		})
	}
}

func TestOneServerUnderEveryAddressIsAConfigurationError(t *testing.T) {
	for _, dbs := range [][3]int{{0, 0, 0}, {0, 1, 2}} {
		withOldServers(t, 1, func(t *testing.T, servers []*embedded.Node) {
			s := servers[0]
			client := guardedRedisClient(t, aliasOf(s, "a.invalid:1", dbs[0]), aliasOf(s, "b.invalid:1", dbs[1]), aliasOf(s, "c.invalid:1", dbs[2]))
			_, err := client.Acquire(t.Context(), lockName, guard, redlock.WaitAtMost(time.Second))
			assert.Zero(t, requireQuorumError(t, redlock.ErrNoQuorum, err).WaitLimit, "waiting cannot help")
			assert.ErrorContains(t, err, "same server as")
			synctest.Wait()
			assert.Zero(t, s.Len())
		})
	}
}
