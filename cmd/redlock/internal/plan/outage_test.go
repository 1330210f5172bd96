package plan_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/plan"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// All nodes fail just before an extension is due, which is the worst moment.
func TestThePlannedTTLSurvivesThePlannedOutage(t *testing.T) {
	const outage = 5 * sec
	user := plan.User{NodeTimeout: 200 * ms}
	ttl := user.LeastTTL(outage, time.Minute, 10*ms)
	for name, fault := range map[string]struct{ begin, end func(*embedded.Node) }{
		"stopped": {(*embedded.Node).Hang, (*embedded.Node).Resume},
		"dead":    {(*embedded.Node).Down, (*embedded.Node).Up},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes, stop := embedded.Start(3)
				t.Cleanup(stop)
				plain := hold(t, nodes, "plain", ttl, &redlock.Options{NodeTimeout: user.NodeTimeout})
				retrying := hold(t, nodes, "retrying", ttl, &redlock.Options{NodeTimeout: user.NodeTimeout, RetryFor: 600 * ms})
				time.Sleep(2*user.Workload(ttl, 0).Every() - ms)
				for _, n := range nodes {
					fault.begin(n)
				}
				time.Sleep(outage)
				for _, n := range nodes {
					fault.end(n)
				}
				time.Sleep(ttl)
				require.NoError(t, plain.Err(), "TTL %v", ttl)
				require.NoError(t, retrying.Err(), "TTL %v", ttl)
			})
		})
	}
}

// hold acquires a lock and starts its keep-alive.
func hold(t *testing.T, nodes []*embedded.Node, name string, ttl time.Duration, opts *redlock.Options) *redlock.Lock {
	t.Helper()
	var options []*redis.Options
	for _, n := range nodes {
		options = append(options, n.Options())
	}
	client, err := redlock.New(options, opts)
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	lock, err := client.Acquire(t.Context(), name, ttl)
	require.NoError(t, err)
	require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
	return lock
}
