package fleet_test

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

// eachKind runs a test on a fleet of each kind.
func eachKind(t *testing.T, test func(t *testing.T, f *fleet.Fleet)) {
	for _, kind := range []fleet.Kind{fleet.Process, fleet.Embedded} {
		t.Run(string(kind), func(t *testing.T) {
			if kind == fleet.Process {
				process.Need(t)
			}
			f, err := fleet.Start(t.Context(), kind, 2)
			require.NoError(t, err)
			t.Cleanup(func() { assert.NoError(t, f.Close()) })
			test(t, f)
		})
	}
}

// connect returns a client of the first node that does not retry.
func connect(f *fleet.Fleet, timeout time.Duration) *redis.Client {
	opts := fleet.Options(f.Addrs())[0]
	opts.MaxRetries, opts.DialerRetries = -1, 1
	opts.DialTimeout, opts.ReadTimeout = timeout, timeout
	return redis.NewClient(opts)
}

func TestNodesCountClientCommandsButNotTheFleetsOwnCommands(t *testing.T) {
	eachKind(t, func(t *testing.T, f *fleet.Fleet) {
		client := connect(f, time.Minute)
		defer client.Close()
		ctx := context.Background()
		require.NoError(t, client.Ping(ctx).Err()) // complete the handshake before counting
		require.NoError(t, f.Reset())
		record, err := f.Nodes[0].Record()
		require.NoError(t, err)
		defer record.Close()

		require.NoError(t, client.SetNX(ctx, "k", "v", time.Hour).Err())
		script := "redis.call('get', KEYS[1]) return redis.call('set', KEYS[1], 'w')"
		require.NoError(t, client.Eval(ctx, script, []string{"k"}).Err())
		sent, err := record.Commands(time.Now())
		require.NoError(t, err)
		assert.Equal(t, map[string]int{"set": 1, "eval": 1}, sent)
		keys, err := f.Keys()
		require.NoError(t, err)
		assert.Equal(t, 1, keys)

		stats, err := f.Stats()
		require.NoError(t, err)
		assert.EqualValues(t, 1, stats[0].Calls["eval"])
		assert.Zero(t, stats[1].Locking())
		if f.Kind == fleet.Process {
			assert.EqualValues(t, 2, stats[0].Calls["set"], "with the script's")
			assert.EqualValues(t, 2, stats[0].Clients, "the client and the record")
			before, err := record.Commands(time.Now().Add(-time.Hour))
			require.NoError(t, err)
			assert.Empty(t, before)
		}
	})
}

func TestByteCountsExcludeTheFleetsOwnTraffic(t *testing.T) {
	process.Need(t)
	f, err := fleet.Start(t.Context(), fleet.Process, 1)
	require.NoError(t, err)
	defer f.Close()
	client := connect(f, time.Minute)
	defer client.Close()
	require.NoError(t, client.Ping(t.Context()).Err())
	require.NoError(t, f.Reset())
	for range 3 { // Keys and Stats must not change the byte counts
		_, err := f.Keys()
		require.NoError(t, err)
		stats, err := f.Stats()
		require.NoError(t, err)
		assert.Zero(t, stats[0].BytesIn)
		assert.Zero(t, stats[0].BytesOut)
	}
	require.ErrorIs(t, client.Get(t.Context(), "missing").Err(), redis.Nil)
	stats, err := f.Stats()
	require.NoError(t, err)
	assert.EqualValues(t, len("*2\r\n$3\r\nget\r\n$7\r\nmissing\r\n"), stats[0].BytesIn)
	assert.Positive(t, stats[0].BytesOut)
}

func TestNodesFailAndComeBack(t *testing.T) {
	eachKind(t, func(t *testing.T, f *fleet.Fleet) {
		n := f.Nodes[0]
		ask := func(timeout time.Duration) error {
			client := connect(f, timeout)
			defer client.Close()
			return client.Set(context.Background(), "k", "v", 0).Err()
		}
		require.NoError(t, ask(time.Minute))
		require.NoError(t, n.Pause())
		require.Error(t, ask(100*time.Millisecond))
		require.NoError(t, n.Resume())
		require.NoError(t, ask(time.Minute))
		require.NoError(t, n.Kill())
		require.Error(t, ask(time.Minute))
		require.NoError(t, n.Restart())
		keys, err := n.Keys()
		require.NoError(t, err)
		assert.Zero(t, keys, "it has forgotten everything")
		require.NoError(t, ask(time.Minute))
	})
}

func TestOnlyRepeatedRenewalsOfTheSameValueCountAsRepeatedRounds(t *testing.T) {
	process.Need(t)
	f, err := fleet.Start(t.Context(), fleet.Process, 1)
	require.NoError(t, err)
	defer f.Close()
	client := connect(f, time.Minute)
	defer client.Close()
	record, err := f.Nodes[0].Record()
	require.NoError(t, err)
	defer record.Close()

	for _, swap := range [][2]string{{"a", "a"}, {"a", "a"}, {"b", "a"}, {"b", "a"}, {"c", "c"}} {
		require.NoError(t, client.Eval(t.Context(), "return 1", []string{"k"}, swap[0], 1000, swap[1]).Err())
	}
	sent, err := record.Commands(time.Now())
	require.NoError(t, err)
	assert.Equal(t, map[string]int{"eval": 4, fleet.RepeatedRound: 1}, sent)
}
