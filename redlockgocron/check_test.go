package redlockgocron_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockgocron"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestNewLockerRejectsInvalidArguments(t *testing.T) {
	client := redlocktest.New(t, 3)
	guarded := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{RestartGuard: time.Second})
	const s = time.Second
	for _, test := range []struct {
		want         string
		client       *redlock.Client
		ttl, minHold time.Duration
		call         redlock.CallOption
	}{
		{"Client", nil, s, s, nil},
		{"TTL 0s", client, 0, s, nil},
		{"TTL -1s", client, -s, s, nil},
		{"TTL 30ns", client, 30, s, nil},
		{"RestartGuard", guarded, 2 * s, s, nil},
		{"minHold 0s", client, s, 0, nil},
		{"minHold 30ns", client, s, 30, nil},
		{"sets MinHold to 0s", client, s, s, redlock.HoldAtLeast(0)},
		{"WaitLimit 0s", client, s, s, redlock.WaitAtMost(0)},
		{"WaitLimit 1s", client, s, 2 * s, redlock.WaitAtMost(s)},
		{"WaitLimit 2s", client, 3 * s, 2 * s, redlock.WaitAtMost(2 * s)},
		{"SkipHeld", client, s, s, func(o *redlock.Options) { o.SkipHeld = false }},
		{"KeepAlive.Every", client, s, s, func(o *redlock.Options) { o.KeepAlive.Every = s }},
		{"KeyPrefix", client, s, s, func(o *redlock.Options) { o.KeyPrefix = "cron:" }},
	} {
		t.Run(test.want, func(t *testing.T) {
			_, err := redlockgocron.NewLocker(test.client, test.ttl, test.minHold, test.call)
			require.ErrorIs(t, err, redlock.ErrInvalid)
			assert.ErrorContains(t, err, test.want)
		})
	}
}

func TestNewElectorRejectsInvalidArguments(t *testing.T) {
	client := redlocktest.New(t, 3)
	slow := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{KeepAlive: redlock.KeepAliveOptions{Every: time.Second}})
	for _, test := range []struct {
		want   string
		client *redlock.Client
		name   string
		ttl    time.Duration
	}{
		{"Client", nil, "leader", time.Second},
		{"name of 0 bytes", client, "", time.Second},
		{"TTL 0s", client, "leader", 0},
		{"KeepAlive.Every", slow, "leader", time.Second},
	} {
		t.Run(test.want, func(t *testing.T) {
			_, err := redlockgocron.NewElector(test.client, test.name, test.ttl)
			require.ErrorIs(t, err, redlock.ErrInvalid)
			assert.ErrorContains(t, err, test.want)
		})
	}
}

func TestConstructorsRejectAClosedClient(t *testing.T) {
	client := redlocktest.New(t, 3)
	require.NoError(t, client.Close())
	_, err := redlockgocron.NewLocker(client, time.Second, time.Second)
	assert.ErrorIs(t, err, redlock.ErrClosed)
	_, err = redlockgocron.NewElector(client, "leader", time.Second)
	assert.ErrorIs(t, err, redlock.ErrClosed)
}

func TestConstructorsSendAndTraceNothing(t *testing.T) {
	nodes := redlocktest.Nodes(1)
	client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: &redlock.Trace{
		AcquireDone: func(context.Context, redlock.AcquireDoneInfo) { t.Error("an acquisition was traced") },
	}})
	_, err := redlockgocron.NewLocker(client, time.Second, time.Second)
	require.NoError(t, err)
	_, err = redlockgocron.NewElector(client, "leader", time.Second)
	require.NoError(t, err)
	assert.Empty(t, nodes[0].Commands())
}

func TestNilAndZeroValuesReturnErrors(t *testing.T) {
	ctx := context.Background()
	for _, locker := range []*redlockgocron.Locker{nil, {}} {
		_, err := locker.Lock(ctx, "job")
		assert.ErrorIs(t, err, redlock.ErrInvalid)
	}
	for _, elector := range []*redlockgocron.Elector{nil, {}} {
		assert.ErrorIs(t, elector.Run(ctx), redlock.ErrInvalid)
		assert.ErrorIs(t, elector.IsLeader(ctx), redlockgocron.ErrNotLeader)
	}
}
