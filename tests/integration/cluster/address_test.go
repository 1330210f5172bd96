package cluster_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// If a Cluster had two of three votes, an extension would succeed on that Cluster alone.
func TestTwoAddressesOfOneClusterNeverGiveTwoVotes(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	for kind, second := range map[string]string{"cluster": clusterURL(c.masters[0]), "plain": c.masters[0].String()} {
		t.Run(kind, func(t *testing.T) {
			other := fixture.StartProcesses(t, 1, process.Config{})[0]
			client := openClient(t, redlock.Options{}, clusterURL(c.masters[1]), second, other.String())
			lock := client.hold(c.nameIn(0, kind))
			waitUntil(t, "the duplicate is reported", func() bool {
				return slices.ContainsFunc(client.Health(), func(h redlock.NodeHealth) bool {
					return errors.Is(h.Err, node.ErrConfig) && strings.Contains(h.Err.Error(), "same Cluster as")
				})
			})
			other.Down()
			assert.ErrorIs(t, lock.Extend(t.Context(), longTTL), redlock.ErrNoQuorum)
		})
	}
}

func TestStandaloneServerWithClusterTrueIsAConfigurationError(t *testing.T) {
	t.Parallel()
	standalone := fixture.StartProcesses(t, 1, process.Config{})[0]
	client := openClient(t, redlock.Options{}, "redis://"+standalone.String()+"?cluster=true")
	ctx, cancel := context.WithTimeout(t.Context(), fixture.Timeout)
	defer cancel()
	_, err := client.Acquire(ctx, "job", longTTL)
	require.NoError(t, ctx.Err(), "Acquire has kept retrying")
	assert.ErrorContains(t, err, "cluster=true")
	assert.ErrorIs(t, client.Health()[0].Err, node.ErrConfig)
}

func TestPlainAddressOfAClusterMemberSuggestsClusterTrue(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	for reply, opts := range map[string]redlock.Options{"MOVED": {}, "CROSSSLOT": {Fencing: true}} {
		err := openClient(t, opts, c.masters[0].String()).try(c.nameIn(1, "job"))
		assert.ErrorContains(t, err, reply)
		assert.ErrorContains(t, err, "?cluster=true")
	}
}

func TestClusterNodeIsNamedAfterItsSmallestSeedAndReservesItsKeys(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	client := openClient(t, redlock.Options{Fencing: true}, c.url())
	assert.Equal(t, []string{min(c.masters[0].String(), c.masters[1].String())}, client.Nodes())
	reversed := openClient(t, redlock.Options{Fencing: true}, clusterURL(c.masters[1], c.masters[0]))
	assert.Equal(t, client.Fingerprint(), reversed.Fingerprint())
	assert.ErrorIs(t, client.try("x (waiting):060065"), redlock.ErrInvalid)
	assert.ErrorIs(t, client.try("redlock:fences:000001"), redlock.ErrInvalid)
}

// With a hash tag in the key prefix, a plain address of one master also works. Such a client must
// share its counters and queues with a client that uses cluster=true.
func TestATaggedPrefixKeepsItsCountersAndQueues(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{masters: 1})
	opts := redlock.Options{KeyPrefix: "{locks}:", Fencing: true}
	before, after := openClient(t, opts, c.masters[0].String()), openClient(t, opts, c.url())
	before.raiseFence("job")
	first := before.hold("job")
	await := enqueue(t, after.Client, opts.KeyPrefix, "job", c.masters[0])
	require.NoError(t, first.Release(t.Context()))
	assert.NotEmpty(t, c.masters[0].info("cmdstat_publish"), "the release has not woken the waiter")
	assert.Greater(t, await().Fence(), first.Fence())
}
