package redis_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/testkit/redisnodetest"
	"github.com/quorumlock/redlock/node"
)

// clients is the number of clients that see the same fault at the same moment.
const clients = 20

// The backoff between dials grows to about a second, and jitter spreads out the dials of clients
// that failed together.
func TestPausesBetweenDialsGrowAndAreSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		dials := make([][]time.Duration, clients)
		nodes := make([]node.Node, clients)
		for i := range nodes {
			nodes[i] = bubbleNode(t, func(context.Context, string, string) (net.Conn, error) {
				dials[i] = append(dials[i], time.Since(start))
				return nil, errors.New("refused")
			})
		}
		redisnode.SetPatient(nodes, true)

		const lasts = 10 * time.Second
		for time.Since(start) < lasts {
			if time.Since(start) > time.Second { // the jitter check needs only the dials of the first second
				nodes = nodes[:3]
			}
			for _, n := range nodes {
				newRequest(node.OpAcquire, "job", time.Minute).send(n)
			}
			time.Sleep(time.Millisecond)
			synctest.Wait()
		}
		const doublings = 6 // from 20 ms to a second
		for i, d := range dials {
			assert.Less(t, len(d), doublings+2*int(lasts/time.Second)+5, "client %d", i)
			for j := 1; j < len(d); j++ {
				assert.LessOrEqual(t, d[j]-d[j-1], 1500*time.Millisecond+2*time.Millisecond, "client %d asks on", i)
			}
		}
		for k := 2; k < doublings; k++ {
			spread(t, dials, k)
		}
	})
}

// A reply resets the backoff, so the next outage starts with short pauses.
func TestPausesAreShortAgainAfterAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials []time.Time
		var server net.Conn // the server's end of the latest connection
		isDown := true
		n := bubbleNode(t, func(context.Context, string, string) (net.Conn, error) {
			dials = append(dials, time.Now())
			if isDown {
				return nil, errors.New("refused")
			}
			var client net.Conn
			client, server = net.Pipe()
			go say(server, func(string) string { return "" })
			return client, nil
		})
		redisnode.SetPatient([]node.Node{n}, true)

		askFor := func(d time.Duration) {
			for begin := time.Now(); time.Since(begin) < d; time.Sleep(time.Millisecond) {
				newRequest(node.OpAcquire, "job", time.Minute).send(n)
				synctest.Wait()
			}
		}
		askFor(5 * time.Second) // long enough for the backoff to grow
		isDown = false
		askFor(2 * time.Second)
		require.NotNil(t, server)
		isDown = true
		server.Close()
		before := len(dials)
		askFor(200 * time.Millisecond)
		require.Greater(t, len(dials), before+2)
	})
}

// Clients that see the same stall must not all reconnect at the same moment.
func TestDialsAfterASharedStallAreSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var stalled atomic.Bool
		dials := make([][]time.Duration, clients)
		nodes := make([]node.Node, clients)
		for i := range nodes {
			nodes[i] = bubbleNode(t, func(context.Context, string, string) (net.Conn, error) {
				dials[i] = append(dials[i], time.Since(start))
				client, server := net.Pipe()
				go func() {
					defer server.Close()
					say(server, func(string) string {
						if stalled.Load() {
							time.Sleep(time.Second)
						}
						return ""
					})
				}()
				return client, nil
			})
		}
		all := func(vote node.Vote) {
			t.Helper()
			pending := make([]*sentRequest, clients)
			for i, n := range nodes {
				pending[i] = newRequest(node.OpAcquire, "job", 100*time.Millisecond).send(n)
			}
			for _, a := range pending {
				require.Equal(t, vote, a.wait(t).Vote)
			}
		}
		all(node.VoteYes)
		stalled.Store(true)
		all(node.VoteUnknown)
		stalled.Store(false)
		time.Sleep(maxSilence)
		synctest.Wait() // every client has dropped its connection
		all(node.VoteYes)
		spread(t, dials, 1)
		time.Sleep(time.Second) // let the stalled replies finish
	})
}

// spread checks that the clients did not all make their k-th dial at the same moment.
func spread(t *testing.T, dials [][]time.Duration, k int) {
	t.Helper()
	together := map[time.Duration]int{}
	for i, d := range dials {
		require.Greater(t, len(d), k, "client %d", i)
		together[d[k].Truncate(time.Millisecond)]++
	}
	for at, n := range together {
		assert.LessOrEqual(t, n, clients/2, "so many dial at %v", at)
	}
}

// bubbleNode returns a node with the given dialer, for use in fake time.
func bubbleNode(t *testing.T, dial func(ctx context.Context, network, addr string) (net.Conn, error)) node.Node {
	t.Helper()
	n := redisnodetest.New(&redis.Options{Addr: "node.invalid:6379", Dialer: dial})
	t.Cleanup(func() { n.Close() })
	return n
}

// A slow dial causes a second, parallel dial, and the slow dial may still succeed afterwards.
func TestOnlyOneOfTwoSuccessfulDialsIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials, open atomic.Int32
		n := bubbleNode(t, func(context.Context, string, string) (net.Conn, error) {
			if dials.Add(1) == 1 {
				time.Sleep(2 * time.Second)
			}
			client, server := net.Pipe()
			open.Add(1)
			go func() {
				defer open.Add(-1)
				say(server, func(string) string { return "" })
			}()
			return client, nil
		})
		require.NoError(t, n.Connect(t.Context()))
		require.Equal(t, int32(2), dials.Load())
		time.Sleep(2 * time.Second)
		synctest.Wait()
		require.Equal(t, int32(1), open.Load())
	})
}

// An open socket does not prove that the server is alive, so Connect must check an idle connection
// with a PING.
func TestConnectPingsAnIdleServerPeriodically(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pings atomic.Int32
		n := bubbleNode(t, func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go say(server, func(command string) string {
				if command == "PING" {
					pings.Add(1)
				}
				return ""
			})
			return client, nil
		})
		for range 60 { // call Connect repeatedly without sending any request
			require.NoError(t, n.Connect(t.Context()))
			time.Sleep(time.Second)
		}
		require.InDelta(t, 11, pings.Load(), 2, "one in five seconds of silence")
	})
}

// The rollback of a cancelled attempt waits for the reply to its SET. The rollback's timeout starts
// only after that reply.
func TestRollbackThatWaitedForItsSetGetsAFullTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var late atomic.Bool
		n := bubbleNode(t, func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go say(server, func(command string) string {
				if late.Load() {
					time.Sleep(40 * time.Millisecond) // just below the default NodeTimeout of 50 ms
				}
				if command == "EVALSHA" {
					return ":1"
				}
				return ""
			})
			return client, nil
		})
		client, err := redlock.NewFrom([]node.Node{n}, &redlock.Options{Trace: strictTrace(t)})
		require.NoError(t, err)
		defer client.Close()
		require.NoError(t, client.Connect(t.Context()))
		late.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		_, err = client.TryAcquire(ctx, "job", time.Minute)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		time.Sleep(time.Second)
	})
}
