package redisnode_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A slowConn delays the delivery of replies.
type slowConn struct {
	net.Conn
	latency time.Duration
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		time.Sleep(c.latency)
	}
	return n, err
}

// newClient returns a client that has a different latency to each server.
func newClient(t *testing.T, servers []*embedded.Node, opts *redlock.Options) *redlock.Client {
	nodes := make([]*redis.Options, len(servers))
	for i, server := range servers {
		nodes[i] = server.Options()
		nodes[i].Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := server.Dial(ctx)
			if err != nil {
				return nil, err
			}
			return slowConn{conn, time.Duration(i+1) * time.Millisecond}, nil
		}
	}
	client, err := redlock.New(nodes, opts)
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, client.Close())
		time.Sleep(nodeTimeout) // let delayed reads return before the bubble ends
	})
	return client
}

func TestConcurrentJobsNeverOverlapWhileAServerCrashes(t *testing.T) {
	const clients, callers, jobs = 3, 6, 5
	for _, fencing := range []bool{false, true} {
		t.Run(fmt.Sprint("fencing=", fencing), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				servers, stop := embedded.Start(3)
				t.Cleanup(stop)
				var running, finished, lastFence atomic.Int64
				job := func(ctx context.Context, lock *redlock.Lock) error {
					assert.EqualValues(t, 1, running.Add(1), "jobs overlap")
					defer running.Add(-1)
					if fencing {
						assert.Greater(t, lock.Fence(), lastFence.Swap(lock.Fence()))
					}
					if finished.Add(1) == callers*jobs/2 {
						time.Sleep(3 * time.Second) // outlast the TTL
						servers[0].Down()
					}
					time.Sleep(10 * time.Millisecond)
					return ctx.Err()
				}

				var wg sync.WaitGroup
				for i := range uint64(clients) {
					client := newClient(t, servers, &redlock.Options{Fencing: fencing})
					for j := range uint64(callers / clients) {
						arrivals := rand.New(rand.NewPCG(i, j))
						wg.Go(func() {
							for range jobs {
								time.Sleep(time.Duration(arrivals.Int64N(int64(50 * time.Millisecond))))
								assert.NoError(t, client.Do(t.Context(), "job", 2*time.Second, job, redlock.WaitAtMost(time.Minute)))
							}
						})
					}
				}
				wg.Wait()
				assert.EqualValues(t, callers*jobs, finished.Load())
			})
		})
	}
}

// A slowConn sleeps after it has received the reply, like a reader that waits for a CPU.
func TestSchedulingDelayIsNotAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers, stop := embedded.Start(3)
		t.Cleanup(stop)
		client := newClient(t, servers, &redlock.Options{NodeTimeout: time.Millisecond})
		require.NoError(t, client.Connect(t.Context()))
		time.Sleep(time.Second) // let every handshake finish
		start := time.Now()
		_, err := client.TryAcquire(t.Context(), "job", 10*time.Second)
		require.NoError(t, err)
		assert.Equal(t, 2*time.Millisecond, time.Since(start), "the second reader completes the quorum")
	})
}

func TestAcquisitionWaitsForADialThatOutlastsNodeTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers, stop := embedded.Start(3)
		t.Cleanup(stop)
		nodes := make([]*redis.Options, len(servers))
		for i, server := range servers {
			nodes[i] = server.Options()
			nodes[i].Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
				time.Sleep(10 * nodeTimeout) // a slow DNS lookup
				return server.Dial(ctx)
			}
		}
		client, err := redlock.New(nodes, &redlock.Options{NodeTimeout: nodeTimeout})
		require.NoError(t, err)
		_, err = client.TryAcquire(t.Context(), "job", 10*time.Second)
		assert.NoError(t, err)
		assert.NoError(t, client.Close())
	})
}
