package redis_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func openGroup(t *testing.T, url string, opts *redlock.Options) *redlock.Client {
	t.Helper()
	client, err := redlock.Open([]string{url}, opts)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func TestAClientFromASentinelAddressKeepsItsLockWhenItsSentinelDiesWithTheMaster(t *testing.T) {
	t.Parallel()
	g := sentinel.Start(t, process.Config{})
	inUse := g.StartSentinel()
	require.NoError(t, g.Sentinel.Kill())
	client := openGroup(t, g.URL(inUse, g.Sentinel), patient())
	lock := acquire(t, client, "job", failoverTTL)
	eventually(t, bound, "the replica has the key", func() bool { return holdsLock(asMaster(t, g.Replica), lock) })

	require.NoError(t, g.Sentinel.Restart(true))
	require.NoError(t, inUse.Kill())
	require.NoError(t, g.Master.Kill())
	g.Failover()

	eventually(t, bound, "the new master extends the lock", func() bool { return lock.Extend(t.Context(), failoverTTL) == nil })
	assert.NoError(t, lock.Release(t.Context()))
}

func TestCloseDisconnectsFromTheSentinels(t *testing.T) {
	t.Parallel()
	g := sentinel.Start(t, process.Config{})
	otherClients := func() int {
		list, err := g.Sentinel.Do("CLIENT", "LIST")
		require.NoError(t, err)
		return strings.Count(fmt.Sprint(list), "\n") - 1
	}

	client := openGroup(t, g.URL(g.Sentinel), patient())
	require.NoError(t, client.Connect(t.Context()))
	require.Positive(t, otherClients())

	require.NoError(t, client.Close())
	eventually(t, bound, "the Sentinel has no other client", func() bool { return otherClients() == 0 })
}

func TestMistakesThatOnlyTheSentinelsRevealFailWithoutAWait(t *testing.T) {
	t.Parallel()
	g := sentinel.Start(t, process.Config{})
	for url, want := range map[string]string{
		strings.Replace(g.URL(g.Sentinel), "=locks", "=other", 1): "no master has this master_name",
		g.URL(g.Master): "not a Sentinel",
	} {
		_, err := openGroup(t, url, patient()).Acquire(t.Context(), "job", failoverTTL)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		assert.ErrorContains(t, err, want)
	}
}

// An expiredConn is a connection on which every read times out at once.
type expiredConn struct{ net.Conn }

func (c expiredConn) SetReadDeadline(time.Time) error { return c.Conn.SetReadDeadline(time.Unix(1, 0)) }

func TestACallRetriesIfAllSentinelsTimeOut(t *testing.T) {
	t.Parallel()
	const failedLookups = 5
	var dials atomic.Int64
	opt := sentinel.Start(t, process.Config{}).Options()
	opt.ReadTimeout, opt.MaxRetries = bound, -1
	opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err == nil && dials.Add(1) <= failedLookups {
			conn = expiredConn{conn}
		}
		return conn, err
	}
	opts := patient()
	opts.RetryFor = bound

	_, err := fromClients(t, opts, failoverClient(t, opt)).TryAcquire(t.Context(), "job", failoverTTL)
	assert.NoError(t, err)
}

func TestSoakACallOutlastsAPauseOfAllSentinels(t *testing.T) {
	soak.Only(t)
	g := sentinel.Start(t, process.Config{})
	url := strings.Replace(g.URL(g.Sentinel), "read_timeout=1m0s", "read_timeout=50ms", 1)
	opts := patient()
	opts.RetryFor = bound
	client := openGroup(t, url, opts)

	require.NoError(t, g.Sentinel.Pause())
	acquired := make(chan error, 1)
	go func() {
		_, err := client.TryAcquire(t.Context(), "job", failoverTTL)
		acquired <- err
	}()
	eventually(t, bound, "a lookup has timed out", func() bool { return client.Health()[0].Err != nil })

	require.NoError(t, g.Sentinel.Resume())
	assert.NoError(t, <-acquired)
}

func TestALoginThatASentinelRefusesIsNotBlamedOnTheMaster(t *testing.T) {
	t.Parallel()
	g := sentinel.Start(t, process.Config{})
	_, err := g.Sentinel.Do("ACL", "SETUSER", "default", ">secret")
	require.NoError(t, err)

	for _, client := range []*redlock.Client{
		openGroup(t, g.URL(g.Sentinel), patient()),
		fromClients(t, patient(), failoverClient(t, g.Options())),
	} {
		err := client.Connect(t.Context())
		require.ErrorContains(t, err, "NOAUTH")
		assert.NotContains(t, err.Error(), "from the master")
	}
}
