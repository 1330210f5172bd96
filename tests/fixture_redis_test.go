package tests

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// withOldServers runs test in fake time, with embedded servers whose uptime exceeds the restart
// guard.
func withOldServers(t *testing.T, count int, test func(t *testing.T, servers []*embedded.Node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		servers, stop := embedded.Start(count)
		t.Cleanup(stop)
		time.Sleep(2 * guard)
		test(t, servers)
	})
}

func guardedRedisClient(t *testing.T, nodes ...*redis.Options) *redlock.Client {
	client, err := redlock.New(nodes, guarded())
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}
