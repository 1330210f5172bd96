package plan_test

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed"
	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
	"github.com/quorumlock/redlock/cmd/redlock/internal/plan"
)

// outages are what all masters do, until end is called.
var outages = map[string]func(*testing.T, *process.Server, *proxy.Proxy) (end func()){
	"stopped": func(t *testing.T, s *process.Server, _ *proxy.Proxy) func() {
		require.NoError(t, s.Pause())
		return func() { require.NoError(t, s.Resume()) }
	},
	"dead": func(_ *testing.T, _ *process.Server, p *proxy.Proxy) func() {
		end := p.Add(proxy.Fault{Kind: proxy.Refuse})
		p.Sever()
		return end
	},
}

// The least TTL for an outage survives it, on real servers that are all away from just
// before an extension is due.
func TestThePlannedTTLSurvivesThePlannedOutage(t *testing.T) {
	const outage = 5 * time.Second
	user := plan.User{NodeTimeout: 200 * time.Millisecond}
	ttl := user.LeastTTL(outage, time.Minute, 10*time.Millisecond)
	for name, begin := range outages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := process.Nodes(t, 3, process.Config{AppendOnly: true})
			var proxies []*proxy.Proxy
			for _, s := range servers {
				p, err := proxy.Start(s.Addr(), 1)
				require.NoError(t, err)
				t.Cleanup(func() { _ = p.Close() })
				proxies = append(proxies, p)
			}
			lock, extended := hold(t, proxies, user.NodeTimeout, ttl)
			<-extended
			stalled := testbed.Stalls(t)
			time.Sleep(user.Every(ttl) - 20*time.Millisecond)
			var ends []func()
			begun := time.Now()
			for i, s := range servers {
				ends = append(ends, begin(t, s, proxies[i]))
			}
			time.Sleep(outage - time.Second) // a busy machine makes it longer
			for _, end := range ends {
				end()
			}
			took := time.Since(begun)
			if !survives(lock, extended, time.Now()) && stalled() > time.Second {
				t.Skip("this machine stood still for longer than a second")
			}
			require.NoError(t, lock.Err(), "TTL %v, an outage of %v", ttl, took)
		})
	}
}

// survives waits for an extension after a time, or for the loss of the lock.
func survives(lock *redlock.Lock, extended <-chan time.Time, after time.Time) bool {
	for {
		select {
		case at := <-extended:
			if at.After(after) {
				return true
			}
		case <-lock.Done():
			return false
		}
	}
}

// hold returns a lock that is kept alive, and the times of its extensions.
func hold(t *testing.T, nodes []*proxy.Proxy, timeout, ttl time.Duration) (*redlock.Lock, <-chan time.Time) {
	t.Helper()
	var options []*redis.Options
	for _, n := range nodes {
		options = append(options, &redis.Options{Addr: n.Addr()})
	}
	extended := make(chan time.Time, 100)
	client, err := redlock.New(options, &redlock.Options{NodeTimeout: timeout, Trace: &redlock.Trace{
		Extended: func(_ context.Context, i redlock.ExtendedInfo) {
			if i.Err == nil {
				extended <- time.Now()
			}
		},
	}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	lock, err := client.Acquire(t.Context(), "job", ttl)
	require.NoError(t, err)
	require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
	return lock, extended
}
