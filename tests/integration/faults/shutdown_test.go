package faults_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// The program in the README calls Do and then Shutdown, with the default options.
func TestShutdownFreesTheLockWithinASecondOfAnOutage(t *testing.T) {
	for _, f := range faults {
		if f.command == harmless {
			continue
		}
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprint(f.name, "/", nodes), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					checkOutageAtRelease(t, newEmbeddedFleet(t, nodes), f)
					time.Sleep(time.Minute) // synctest reports any goroutine that outlives this sleep
				})
			})
		}
	}
}

func checkOutageAtRelease(t *testing.T, servers *fleet, f fault) {
	const outage = 3 * time.Second
	var proxies []*proxy.Proxy
	var nodes []*redis.Options
	for _, s := range servers.servers {
		p, opt := s.startProxy(t, 1)
		defer p.Close()
		proxies, nodes = append(proxies, p), append(nodes, opt)
	}
	client, err := redlock.New(nodes, nil)
	require.NoError(t, err)

	var end time.Time
	require.NoError(t, client.Do(t.Context(), "job", time.Minute, func(context.Context, *redlock.Lock) error {
		time.Sleep(time.Second)
		end = time.Now().Add(outage)
		f.Handshake = f.Kind.OfCommands()
		for _, p := range proxies {
			time.AfterFunc(outage, p.Add(f.Fault))
			if f.sever {
				p.Sever()
			}
		}
		return nil
	}))
	require.NoError(t, client.Shutdown(t.Context()))
	assert.LessOrEqual(t, time.Since(end), time.Second)

	_, err = servers.others[len(nodes)].TryAcquire(t.Context(), "job", time.Minute)
	assert.NoError(t, err)
}
