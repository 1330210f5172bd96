package tests

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

// The expected fingerprints must never change, because hosts with different versions compare them.
func TestTheFingerprintDependsOnlyOnAddressesDatabasesAndPrefix(t *testing.T) {
	for _, c := range []struct{ prefix, urls, want string }{
		{"", "redis://a redis://b redis://c", "23e118d0edbb"},
		{"", "redis://c:6379/0 rediss://locks:secret@a redis://b", "23e118d0edbb"},
		{"locks:", "redis://a redis://b redis://c", "f710b7847f12"},
		{"", "redis://a redis://b redis://c/1", "7f8368026bdb"},
		{"", "redis://A unix:///run/redis.sock?db=2", "d36b10ceb1aa"},
	} {
		client, err := redlock.Open(strings.Fields(c.urls), &redlock.Options{KeyPrefix: c.prefix})
		require.NoError(t, err)
		assert.Equal(t, c.want, client.Fingerprint(), c.urls)
		require.NoError(t, client.Close())
	}
	custom := func(nodes int) string { return redlocktest.NewClient(t, redlocktest.Nodes(nodes), nil).Fingerprint() }
	assert.NotEqual(t, custom(3), custom(5))
	assert.Empty(t, (*redlock.Client)(nil).Fingerprint())
	assert.Empty(t, new(redlock.Client).Fingerprint())
}
