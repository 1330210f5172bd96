//go:build go1.25

package plan_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/plan"
	"github.com/quorumlock/redlock/internal/embedded"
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
				lock := hold(t, nodes, user.NodeTimeout, ttl)
				time.Sleep(2*user.Workload(ttl, 0).Every() - ms)
				for _, n := range nodes {
					fault.begin(n)
				}
				time.Sleep(outage)
				for _, n := range nodes {
					fault.end(n)
				}
				time.Sleep(ttl)
				require.NoError(t, lock.Err(), "TTL %v", ttl)
			})
		})
	}
}

// hold acquires a lock and starts its keep-alive.
func hold(t *testing.T, nodes []*embedded.Node, timeout, ttl time.Duration) *redlock.Lock {
	t.Helper()
	var options []*redis.Options
	for _, n := range nodes {
		options = append(options, n.Options())
	}
	client, err := redlock.New(options, &redlock.Options{NodeTimeout: timeout})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	lock, err := client.Acquire(t.Context(), "job", ttl)
	require.NoError(t, err)
	require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
	return lock
}
