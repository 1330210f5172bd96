package tests

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

// dialWithSilentDNS behaves like a net.Dialer whose DNS server never answers.
func dialWithSilentDNS(ctx context.Context, network, addr string) (net.Conn, error) {
	<-ctx.Done()
	time.Sleep(time.Millisecond) // the error arrives just after the deadline
	host, _, _ := net.SplitHostPort(addr)
	return nil, &net.OpError{Op: "dial", Net: network, Err: &net.DNSError{Name: host, Err: "i/o timeout", IsTimeout: true}}
}

func TestErrorsAndHealthNameASilentDNSServer(t *testing.T) {
	const addr, want = "lock-a:6379", "lookup lock-a"
	// With these notifications, the constructors of go-redis would ask the real DNS server.
	off := &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	kinds := map[string]*redis.UniversalOptions{
		"server":  {Addrs: []string{addr}, Dialer: dialWithSilentDNS, MaintNotificationsConfig: off},
		"Cluster": {Addrs: []string{addr}, Dialer: dialWithSilentDNS, MaintNotificationsConfig: off, IsClusterMode: true},
	}
	calls := map[string]func(*redlock.Client, context.Context) error{
		"Connect": (*redlock.Client).Connect,
		"Ping":    (*redlock.Client).Ping,
		"TryAcquire": func(client *redlock.Client, ctx context.Context) error {
			_, err := client.TryAcquire(ctx, lockName, time.Minute)
			return err
		},
		"Acquire": func(client *redlock.Client, ctx context.Context) error {
			_, err := client.Acquire(ctx, lockName, time.Minute)
			return err
		},
	}
	for kind, opt := range kinds {
		for name, call := range calls {
			t.Run(kind+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					t.Cleanup(func() { time.Sleep(time.Second) }) // lets the last dials return
					client := fromUniversal(t, closedAtEnd(t, redis.NewUniversalClient(opt)))

					for _, limit := range []time.Duration{8 * time.Second, 8 * time.Second, 100 * time.Millisecond} {
						ctx, cancel := context.WithTimeout(t.Context(), limit)
						assert.ErrorContains(t, call(client, ctx), want, "within %v", limit)
						assert.ErrorContains(t, client.Health()[0].Err, want)
						cancel()
					}
				})
			})
		}
	}
}

func TestErrorsSayOnceThatALockIsLost(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		errs := map[string]error{}
		errs["Do"] = c.client.Do(t.Context(), lockName, time.Minute, func(ctx context.Context, lock *redlock.Lock) error {
			synctest.Wait()
			c.each((*redlocktest.Node).Restart)
			errs["Extend"] = lock.Extend(ctx, time.Minute)
			errs["Release"] = lock.Release(ctx)
			return errs["Extend"]
		})

		require.Len(t, errs, 3)
		for call, err := range errs {
			require.ErrorIs(t, err, redlock.ErrLost, call)
			assert.Equal(t, 1, strings.Count(err.Error(), "lock lost"), "%s: %v", call, err)
			assert.ErrorContains(t, err, "0 of 3 nodes said yes", call)
		}
	})
}

func TestTheErrorOfALostLockNamesTheRival(t *testing.T) {
	calls := map[string]func(*fixture, *redlock.Lock) error{
		"Extend":  func(c *fixture, lock *redlock.Lock) error { return lock.Extend(c.t.Context(), time.Minute) },
		"Release": func(c *fixture, lock *redlock.Lock) error { return lock.Release(c.t.Context()) },
		"Release after the expiry": func(c *fixture, lock *redlock.Lock) error {
			time.Sleep(2 * time.Minute)
			return lock.Release(c.t.Context())
		},
		"Err": func(c *fixture, lock *redlock.Lock) error {
			require.NoError(c.t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			time.Sleep(time.Minute)
			return lock.Err()
		},
		"Resume": func(c *fixture, lock *redlock.Lock) error {
			ticket, err := lock.Detach()
			require.NoError(c.t, err)
			_, err = c.client.Resume(c.t.Context(), ticket, time.Minute)
			return err
		},
	}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
				lock := c.held(time.Minute)
				occupy("rival", time.Hour, c.nodes...)

				err := call(c, lock)
				require.ErrorIs(t, err, redlock.ErrLost)
				assert.ErrorContains(t, err, ": key held by rival (0 of 1 nodes said yes, need 1)")
			})
		})
	}
}
