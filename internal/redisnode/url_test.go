//go:build go1.25

package redisnode_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redisnode"
)

func TestNodeIsNamedByItsCanonicalAddress(t *testing.T) {
	for url, want := range map[string]string{
		"redis://user:secret@Lock-A":      "lock-a:6379",
		"rediss://lock-a:6380/2":          "lock-a:6380",
		"redis://[0:0::1]":                "[::1]:6379",
		"redis://[::ffff:127.0.0.1]:7000": "127.0.0.1:7000",
		"unix:///run/Redis.sock":          "/run/Redis.sock",
	} {
		opt, err := redisnode.ParseURL(url)
		require.NoError(t, err)
		n := redisnode.New(opt, redisnode.Settings{})
		assert.Equal(t, want, n.String())
		require.NoError(t, n.Close())
	}
}

func TestInvalidURLIsExplainedWithoutItsPassword(t *testing.T) {
	for url, want := range map[string]string{
		"redis://:secret@host:port": "does not parse",
		"redis://secret#@host":      "%23",
		"redis://:secret@":          "no host",
		"http://:secret@host":       "scheme",
		"redis://:secret@host/zero": "database number",
	} {
		_, err := redisnode.ParseURL(url)
		require.ErrorContains(t, err, want)
		assert.NotContains(t, err.Error(), "secret")
	}
}
