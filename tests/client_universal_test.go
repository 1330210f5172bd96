package tests

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
)

func fromUniversal(t *testing.T, clients ...redis.UniversalClient) *redlock.Client {
	t.Helper()
	client, err := redlock.NewFromUniversal(clients, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// A wrappedClient could send its commands to any server.
type wrappedClient struct{ *redis.Client }

func TestNewFromUniversalRefusesClientsWhoseServerItCannotKnow(t *testing.T) {
	plain := unusedRedisClient(t, "127.0.0.1:1")
	group := closedAtEnd(t, redis.NewFailoverClusterClient(&redis.FailoverOptions{MasterName: "a"}))
	cluster := closedAtEnd(t, redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"127.0.0.1:2"}}))
	for want, clients := range map[string][]redis.UniversalClient{
		"0 nodes":              nil,
		"client 2 of 2 is nil": {plain, nil},
		"client 1 of 1 is nil": {(*redis.ClusterClient)(nil)},
		"client 1 of 1 is a zero redis.ClusterClient": {&redis.ClusterClient{}},
		"is a *redis.Ring":                           {closedAtEnd(t, redis.NewRing(&redis.RingOptions{}))},
		"is a tests.wrappedClient":                   {wrappedClient{plain}},
		"or *redis.ClusterClient that it wraps":      {&wrappedClient{plain}},
		"the options need Addrs":                     {closedAtEnd(t, redis.NewClusterClient(&redis.ClusterOptions{}))},
		"nodes 1 and 2 are both 127.0.0.1:2":         {cluster, cluster},
		"nodes 1 and 3 are the same failover client": {group, plain, group},
	} {
		_, err := redlock.NewFromUniversal(clients, nil)
		assert.ErrorIs(t, err, redlock.ErrInvalid, want)
		assert.ErrorContains(t, err, want)
	}
}

func TestAMultiDBClientIsRefusedWithoutAdviceToPassItsMembers(t *testing.T) {
	servers, stop := embedded.Start(2)
	t.Cleanup(stop)
	regions, err := redis.NewMultiDBClient(t.Context(), &redis.MultiDBOptions{
		Clients: []redis.MultiDBClientConfig{{Options: servers[0].Options()}, {Options: servers[1].Options()}},
	})
	require.NoError(t, err)

	_, err = redlock.NewFromUniversal([]redis.UniversalClient{closedAtEnd(t, regions)}, nil)

	require.ErrorIs(t, err, redlock.ErrInvalid)
	assert.ErrorContains(t, err, "servers that share no data")
	assert.NotContains(t, err.Error(), "that it wraps")
}

func TestEachUniversalClientIsOneNode(t *testing.T) {
	var clients []redis.UniversalClient
	for _, opt := range []*redis.UniversalOptions{
		{Addrs: []string{"127.0.0.1:1"}},
		{MasterName: "a"},
		{Addrs: []string{"127.0.0.1:3", "127.0.0.1:2"}},
		{MasterName: "b", RouteRandomly: true},
	} {
		clients = append(clients, closedAtEnd(t, redis.NewUniversalClient(opt)))
	}
	assert.Equal(t, []string{"127.0.0.1:1", "failoverclient-2", "127.0.0.1:2", "failoverclient-4"}, fromUniversal(t, clients...).Nodes())
}

// A slotsClient is a ClusterClient for embedded servers, whose ClusterSlots function a test controls.
type slotsClient struct {
	options *redis.ClusterOptions
	slots   atomic.Pointer[[]redis.ClusterSlot]
}

func newSlotsClient(servers []*embedded.Node, slots ...redis.ClusterSlot) *slotsClient {
	c := &slotsClient{}
	c.slots.Store(&slots)
	c.options = &redis.ClusterOptions{
		ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) { return *c.slots.Load(), nil },
		Dialer: func(ctx context.Context, _, addr string) (net.Conn, error) {
			i := slices.IndexFunc(servers, func(s *embedded.Node) bool { return s.Addr() == addr })
			return servers[i].Dial(ctx)
		},
	}
	return c
}

func (c *slotsClient) open(t *testing.T) *redlock.Client {
	return fromUniversal(t, closedAtEnd(t, redis.NewClusterClient(c.options)))
}

// slotRange returns a range of slots. The first server is its master.
func slotRange(start, end int, servers ...*embedded.Node) redis.ClusterSlot {
	r := redis.ClusterSlot{Start: start, End: end}
	for _, s := range servers {
		r.Nodes = append(r.Nodes, redis.ClusterNode{Addr: s.Addr()})
	}
	return r
}

// assertMisconfigured checks that a call has failed with a configuration error of its only node.
func assertMisconfigured(t *testing.T, err error, want string) {
	t.Helper()
	var failure *redlock.QuorumError
	require.ErrorAs(t, err, &failure, want)
	assert.ErrorIs(t, failure.Nodes[0].Err, node.ErrConfig, want)
	assert.ErrorContains(t, err, want)
}

func TestClusterSlotsMustGiveOneMasterForAllSlots(t *testing.T) {
	withOldServers(t, 2, func(t *testing.T, servers []*embedded.Node) {
		a, b := servers[0], servers[1]
		for want, slots := range map[string][]redis.ClusterSlot{
			"no master for slot 0":     nil,
			"no master for slot 16383": {slotRange(0, 16382, a)},
			"no master for slot 11":    {slotRange(0, 10, a), slotRange(12, 16383, a)},
			"no master for slot 21":    {slotRange(0, 20, a), slotRange(21, 16383)},
			"names the masters":        {slotRange(0, 8191, a), slotRange(8192, 16383, b)},
		} {
			_, err := newSlotsClient(servers, slots...).open(t).Acquire(t.Context(), lockName, time.Minute)
			assertMisconfigured(t, err, want)
		}

		client := newSlotsClient(servers, slotRange(100, 16383, b, a), slotRange(0, 99, b)).open(t)
		mustAcquire(t, client, time.Minute)
		assert.Empty(t, a.Keys())
		assert.Equal(t, []string{lockName}, b.Keys())
	})
}

func TestANodeStopsVotingWhenClusterSlotsNamesASecondMaster(t *testing.T) {
	withOldServers(t, 2, func(t *testing.T, servers []*embedded.Node) {
		rdb := newSlotsClient(servers, slotRange(0, 16383, servers[0]))
		client := rdb.open(t)
		require.NoError(t, client.Ping(t.Context()))

		rdb.slots.Store(&[]redis.ClusterSlot{slotRange(0, 99, servers[0]), slotRange(100, 16383, servers[1])})
		time.Sleep(2 * time.Second)
		_ = client.Ping(t.Context()) // starts a check of the master
		time.Sleep(time.Millisecond)
		assertMisconfigured(t, client.Ping(t.Context()), "names the masters")
	})
}

func TestNewClientCanRedirectAMasterAndIsCalledOnceForIt(t *testing.T) {
	withOldServers(t, 2, func(t *testing.T, servers []*embedded.Node) {
		announced, actual := servers[0], servers[1]
		rdb := newSlotsClient(servers, slotRange(0, 16383, announced))
		var calls atomic.Int64
		rdb.options.NewClient = func(opt *redis.Options) *redis.Client {
			if opt.Addr == announced.Addr() {
				calls.Add(1)
				opt.Addr = actual.Addr()
			}
			return redis.NewClient(opt)
		}
		lock := mustAcquire(t, rdb.open(t), 6*time.Second)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
		time.Sleep(time.Minute)

		assert.Empty(t, announced.Keys())
		assert.Equal(t, []string{lockName}, actual.Keys())
		assert.EqualValues(t, 1, calls.Load())
	})
}

func TestNewClientMustSelectOneDatabaseForAllMasters(t *testing.T) {
	withOldServers(t, 1, func(t *testing.T, servers []*embedded.Node) {
		rdb := newSlotsClient(servers, slotRange(0, 16383, servers[0]))
		rdb.options.NewClient = func(opt *redis.Options) *redis.Client {
			if opt.Addr == servers[0].Addr() {
				opt.DB = 3
			}
			return redis.NewClient(opt)
		}
		_, err := rdb.open(t).Acquire(t.Context(), lockName, time.Minute)
		assertMisconfigured(t, err, "selects database 3")
		assert.Empty(t, servers[0].Keys())
	})
}
