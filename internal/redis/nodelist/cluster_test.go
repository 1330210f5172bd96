package nodelist_test

import (
	"crypto/tls"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

func TestAClusterIsOneAddressWithSeeds(t *testing.T) {
	list, err := nodelist.ParseValue("valkey://u:p@a?cluster=true&addr=b:2&addr=[::1]:3&client_name=x,redis://c:1?cluster=false")
	require.NoError(t, err)
	require.Len(t, list, 2)
	assert.Equal(t, []string{"a:6379", "b:2", "[::1]:3"}, list[0].Seeds)
	assert.False(t, list[1].IsCluster())
	server := list[0].Server("d:4")
	assert.Equal(t, []string{"d:4", "u", "p", "x"}, []string{server.Addr, server.Username, server.Password, server.ClientName})

	_, err = nodelist.Options([]string{list[0].URL})
	assert.ErrorContains(t, err, "does not support cluster=true")
}

func TestMistakesInAClusterAddressAreNamed(t *testing.T) {
	for address, want := range map[string]string{
		"redis://:secret@a:1?cluster=yes":                        "true or false",
		"redis://:secret@a:1?cluster=true&cluster=false":         "once",
		"redis://:secret@a:1?addr=b:2":                           "needs cluster=true",
		"redis://:secret@a:1?cluster=true&addr=":                 "HOST:PORT",
		"redis://:secret@a:1?cluster=true&addr=b":                "HOST:PORT",
		"redis://:secret@a:1?cluster=true&addr=:2":               "HOST:PORT",
		"redis://:secret@:1?cluster=true":                        "no host",
		"redis://:secret@a:1?cluster=true&addr=u:secret@b:2":     "HOST:PORT",
		"redis://:secret@a:1/1?cluster=true":                     "database 0",
		"redis://:secret@a:1?cluster=true&db=1":                  "database 0",
		"unix://:secret@/run/redis.sock?cluster=true":            "socket",
		"redis://:secret@a:1?cluster=true&addr=b:2&read_only=on": "read_only=",
	} {
		_, err := nodelist.ParseValue(address)
		require.ErrorContains(t, err, want, address)
		assert.NotContains(t, err.Error(), "secret")
	}
}

func TestEachServerOfAClusterIsVerifiedByTheRightName(t *testing.T) {
	for _, c := range []struct{ seed, configured, server, want string }{
		{"seed:1", "seed", "10.0.0.2:1", "seed"},
		{"seed:1", "", "10.0.0.2:1", "seed"},
		{"seed:1", "seed", "shard:1", "shard"},
		{"10.0.0.1:1", "10.0.0.1", "10.0.0.2:1", "10.0.0.2"},
		{"seed:1", "chosen", "shard:1", "chosen"},
		{":1", "", ":2", "localhost"},
		{":1", "", "127.0.0.1:2", "localhost"},
		{":1", "", "shard:1", "shard"},
		{":1", "chosen", ":2", "chosen"},
		{":1", "localhost", "shard:1", "localhost"},
	} {
		config := &tls.Config{ServerName: c.configured, MinVersion: tls.VersionTLS12}
		a, err := nodelist.ClusterAddress(&redis.ClusterOptions{Addrs: []string{c.seed}, TLSConfig: config})
		require.NoError(t, err)
		assert.Equal(t, c.want, a.Server(c.server).TLSConfig.ServerName, c)
		assert.Equal(t, c.configured, config.ServerName, "the caller's configuration was changed")
	}
}

func TestASeedWithoutAHostStillNeedsAPort(t *testing.T) {
	for _, seed := range []string{"", ":", ":0", ":65536", "::1", "::1:7000"} {
		_, err := nodelist.ClusterAddress(&redis.ClusterOptions{Addrs: []string{seed}})
		assert.ErrorContains(t, err, "HOST:PORT", seed)
	}
}
