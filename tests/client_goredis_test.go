package tests

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// closedAtEnd closes client when the test ends, and returns it.
func closedAtEnd[C redis.UniversalClient](t *testing.T, client C) C {
	t.Cleanup(func() { assert.NoError(t, client.Close()) })
	return client
}

// unusedFailoverClient returns a failover client without sentinels, so it cannot connect.
func unusedFailoverClient(t *testing.T, master string) *redis.Client {
	return closedAtEnd(t, redis.NewFailoverClient(&redis.FailoverOptions{MasterName: master}))
}

func unusedRedisClient(t *testing.T, addr string) *redis.Client {
	return closedAtEnd(t, redis.NewClient(&redis.Options{Addr: addr}))
}

func TestNewFromClientsRefusesInvalidClients(t *testing.T) {
	plain, group := unusedRedisClient(t, "127.0.0.1:1"), unusedFailoverClient(t, "a")
	for want, clients := range map[string][]*redis.Client{
		"0 nodes":                                    nil,
		"client 2 of 2 is nil":                       {plain, nil},
		"client 1 of 1 is a zero redis.Client":       {{}},
		"nodes 1 and 2 are both 127.0.0.1:1":         {plain, plain},
		"nodes 1 and 3 are the same failover client": {group, unusedFailoverClient(t, "b"), group},
		"nodes 1 and 2 are the same failover client": {group, group.WithTimeout(time.Second)},
	} {
		_, err := redlock.NewFromClients(clients, nil)
		assert.ErrorIs(t, err, redlock.ErrInvalid, want)
		assert.ErrorContains(t, err, want)
	}
}

func TestNewRefusesTheOptionsOfOneFailoverClientTwice(t *testing.T) {
	opt := unusedFailoverClient(t, "a").Options()
	for _, again := range []*redis.Options{opt, {Addr: opt.Addr, Dialer: opt.Dialer, DB: 1}} {
		_, err := redlock.New([]*redis.Options{opt, again}, nil)
		assert.ErrorIs(t, err, redlock.ErrInvalid)
	}
}

func TestSeveralSentinelGroupsAreNamedByPosition(t *testing.T) {
	plain, a, b := unusedRedisClient(t, "127.0.0.1:1"), unusedFailoverClient(t, "a"), unusedFailoverClient(t, "b")
	for want, clients := range map[string][]*redis.Client{
		"[127.0.0.1:1 failoverclient]":                    {plain, a},
		"[failoverclient-1 127.0.0.1:1 failoverclient-3]": {a, plain, b},
	} {
		client, err := redlock.NewFromClients(clients, nil)
		require.NoError(t, err)
		assert.Equal(t, want, fmt.Sprint(client.Nodes()))
		assert.NoError(t, client.Close())
	}
}

func TestNewFromClientsLeavesTheClientsUntouched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers, stop := embedded.Start(1)
		defer stop()
		rdb := redis.NewClient(servers[0].Options())
		before := fmt.Sprintf("%#v", *rdb.Options())

		client, err := redlock.NewFromClients([]*redis.Client{rdb}, nil)
		require.NoError(t, err)
		require.NoError(t, client.Do(t.Context(), "job", time.Minute, func(context.Context, *redlock.Lock) error { return nil }))
		require.NoError(t, client.Shutdown(t.Context()))

		assert.Equal(t, before, fmt.Sprintf("%#v", *rdb.Options()))
		assert.Zero(t, rdb.PoolStats().Misses, "the pool was asked for a connection")
		assert.NoError(t, rdb.Ping(t.Context()).Err())
		assert.NoError(t, rdb.Close())
	})
}
