package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

// serverOf starts a cluster of one node, and returns the description of its server.
func serverOf(t *testing.T, backend string, servers ...string) string {
	t.Helper()
	log := history.NewRecorder(func() time.Duration { return 0 })
	c, err := Start(backend, servers, Setup{Plan: &plan.Plan{Nodes: 1, KeyPrefix: KeyPrefix}, Log: log})
	require.NoError(t, err)
	require.NoError(t, c.Close())
	return Servers(c, 1)[0]
}

func TestValkeyIsNotTakenForRedis(t *testing.T) {
	assert.Equal(t, "Redis 7.0.15", versionIn("# Server\r\nredis_version:7.0.15\r\ngcc_version:12.2.0\r\n"))
	assert.Equal(t, "Valkey 8.1.1", versionIn("# Server\r\nredis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:8.1.1\r\n"))
}

func TestEmbeddedServersAreNotTakenForRedis(t *testing.T) {
	assert.Regexp(t, `^miniredis 2\.\d+`, serverOf(t, "embedded"))
}

func TestAUsersServerIsIdentifiedOnlyIfItPermitsInfo(t *testing.T) {
	server := process.Nodes(t, 1, process.Config{})[0]
	url := "redis://" + server.Addr()
	assert.Regexp(t, `^(Redis|Valkey) \d+\.\d+`, serverOf(t, "urls", url))

	_, err := server.Do("ACL", "SETUSER", "default", "-info")
	require.NoError(t, err)
	assert.Equal(t, unknownServer, serverOf(t, "urls", url))
}
