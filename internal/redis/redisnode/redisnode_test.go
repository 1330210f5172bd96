package redisnode_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

func TestNodeIsNamedByItsCanonicalAddress(t *testing.T) {
	for url, want := range map[string]string{
		"redis://user:secret@Lock-A":      "lock-a:6379",
		"rediss://lock-a:6380/2":          "lock-a:6380",
		"redis://[0:0::1]":                "[::1]:6379",
		"redis://[::ffff:127.0.0.1]:7000": "127.0.0.1:7000",
		"unix:///run/Redis.sock":          "/run/Redis.sock",
	} {
		nodes, err := nodelist.Options([]string{url})
		require.NoError(t, err)
		n := redisnode.New(nodes[0], redisnode.Settings{})
		assert.Equal(t, want, n.String())
		require.NoError(t, n.Close())
	}
}
