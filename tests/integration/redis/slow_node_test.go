package redis_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// throttledClient returns a client of n low-latency nodes. The links to nodes[:slow] carry only
// rate bytes per second.
func throttledClient(t *testing.T, n, slow, rate int) (*redlock.Client, []*proxy.Proxy) {
	nodes := options(startEmbedded(t, n))
	var links []*proxy.Proxy
	for _, o := range nodes {
		links = append(links, addLatency(t, o, 2*time.Millisecond))
	}
	client := settledClient(t, nodes, nil)
	for _, link := range links[:slow] {
		link.Add(proxy.Fault{Kind: proxy.Bandwidth, Rate: rate})
	}
	return client, links
}

func TestTricklingMajorityIsReportedPromptlyAndNotAsOverload(t *testing.T) {
	t.Run("without retries", func(t *testing.T) { testTricklingMajority(t, -1, 100*time.Millisecond) })
	t.Run("default", func(t *testing.T) { testTricklingMajority(t, 0, 500*time.Millisecond) })
}

func testTricklingMajority(t *testing.T, retryFor, limit time.Duration) {
	retries := func(o *redlock.Options) { o.RetryFor = retryFor }
	fakeTime.run(t, func(t *testing.T, _ layer) {
		client, _ := throttledClient(t, 3, 2, 4000) // one SET per 30 ms
		failed := make(chan error, 300)
		start := time.Now()
		concurrently(cap(failed), func(i int) {
			if _, err := client.TryAcquire(t.Context(), fmt.Sprint(i), time.Minute, retries); err != nil {
				failed <- err
			}
		})
		close(failed)
		assert.LessOrEqual(t, time.Since(start), limit, "RetryFor and one timeout after the last timely reply")
		require.NotEmpty(t, failed)
		for err := range failed {
			require.ErrorIs(t, err, redlock.ErrNoQuorum)
			require.NotErrorIs(t, err, redlock.ErrOverloaded)
		}
	})
}

// After a timeout the client limits the commands in flight. Otherwise callers that retry would keep
// the pipeline full of expired commands, and every later command would expire behind them.
func TestSaturatedNodeRecoversFromAPauseUnderLoad(t *testing.T) {
	fakeTime.run(t, func(t *testing.T, _ layer) {
		client, links := throttledClient(t, 1, 1, 300_000)
		time.AfterFunc(90*time.Millisecond, links[0].Add(proxy.Fault{Kind: proxy.Hold}))
		start := time.Now()
		concurrently(200, func(i int) {
			var err error
			for n := 0; time.Since(start) < time.Second; n++ {
				_, err = client.TryAcquire(t.Context(), fmt.Sprint(i, "-", n), time.Minute)
			}
			assert.NoError(t, err)
		})
	})
}

func TestSlowMinorityDoesNotAccumulateABacklog(t *testing.T) {
	fakeTime.run(t, func(t *testing.T, _ layer) {
		client, _ := throttledClient(t, 3, 1, 300_000) // 1,024 commands take about 450 ms
		concurrently(32, func(i int) {
			for n := range 100 {
				assert.NoError(t, acquireAndRelease(t.Context(), client, 100*i+n))
			}
		})
		start := time.Now()
		require.NoError(t, client.Shutdown(t.Context()))
		assert.Less(t, time.Since(start), 1100*time.Millisecond, "one full pipeline and its deletes")
	})
}
