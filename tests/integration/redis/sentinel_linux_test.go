package redis_test

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// A sentinelHost runs a group's master and the Sentinel that the client uses.
type sentinelHost struct {
	servers []*process.Server
	proxies map[string]*proxy.Proxy // by the address of the server
	hole    string                  // an address that drops SYN packets

	alone, dropping atomic.Bool
}

func newSentinelHost(t *testing.T, servers ...*process.Server) *sentinelHost {
	h := &sentinelHost{servers: servers, proxies: map[string]*proxy.Proxy{}}
	h.hole = net.JoinHostPort("127.0.0.1", strconv.Itoa(sparePort(t)))
	blackhole(t, h.hole)
	for _, s := range servers {
		p, err := proxy.Start(s.Addr(), 1)
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, p.Close()) })
		h.proxies[s.Addr()] = p
	}
	return h
}

// route returns the address at which a client reaches addr.
func (h *sentinelHost) route(addr string) (string, error) {
	switch p := h.proxies[addr]; {
	case p == nil && h.alone.Load():
		return "", errors.New("refused until the client has chosen the host's Sentinel")
	case p == nil:
		return addr, nil
	case h.dropping.Load():
		return h.hole, nil
	default:
		return p.Addr(), nil
	}
}

func (h *sentinelHost) stop(t *testing.T) {
	for _, s := range h.servers {
		require.NoError(t, s.Pause())
	}
}

func (h *sentinelHost) dropPackets(*testing.T) {
	h.dropping.Store(true)
	for _, p := range h.proxies {
		p.Add(proxy.Fault{Kind: proxy.Blackhole})
	}
}

func TestSoakAClientFollowsAFailoverAfterLosingItsSentinelWithTheMaster(t *testing.T) {
	soak.Only(t)
	const short = 500 * time.Millisecond
	var cases sync.WaitGroup
	defer cases.Wait()
	for fault, inject := range map[string]func(*sentinelHost, *testing.T){"SIGSTOP": (*sentinelHost).stop, "dropped packets": (*sentinelHost).dropPackets} {
		for name, tc := range map[string]struct {
			opt   redis.FailoverOptions
			limit time.Duration
		}{
			"documented options": {redis.FailoverOptions{DialTimeout: short, ReadTimeout: short, MaxRetries: -1}, 10 * time.Second},
			"only DialTimeout":   {redis.FailoverOptions{DialTimeout: 5 * time.Second}, time.Minute},
			"default options":    {redis.FailoverOptions{}, time.Minute},
		} {
			cases.Go(func() {
				t.Run(fault+", "+name, func(t *testing.T) { recoverFromHostFailure(t, &tc.opt, inject, tc.limit) })
			})
		}
	}
}

func recoverFromHostFailure(t *testing.T, opt *redis.FailoverOptions, inject func(*sentinelHost, *testing.T), limit time.Duration) {
	g := sentinel.Start(t, process.Config{})
	inUse := g.StartSentinel()
	host := newSentinelHost(t, g.Master, inUse)
	opt.MasterName, opt.SentinelAddrs = g.Options().MasterName, []string{inUse.Addr(), g.Sentinel.Addr()}
	opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		addr, err := host.route(addr)
		if err != nil {
			return nil, err
		}
		return (&net.Dialer{Timeout: cmp.Or(opt.DialTimeout, 5*time.Second)}).DialContext(ctx, network, addr)
	}
	client := fromClients(t, nil, failoverClient(t, opt))
	jobs := 0
	locks := func() bool {
		time.Sleep(100 * time.Millisecond)
		jobs++
		_, err := client.TryAcquire(t.Context(), strconv.Itoa(jobs), time.Minute)
		return err == nil
	}
	host.alone.Store(true)
	eventually(t, bound, "the old master grants a lock", locks)
	host.alone.Store(false)

	timing := soak.Begin(t)
	inject(host, t)
	g.Failover()
	promoted := time.Now()
	eventually(t, 2*time.Minute, "the new master grants a lock", locks)
	t.Logf("locked %v after the promotion", time.Since(promoted).Round(100*time.Millisecond))
	assert.Less(timing, time.Since(promoted), limit)
}
