package redis_test

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// loseSets makes acquisitions until at least n SETs were written and will never be answered.
func loseSets(t *testing.T, server *redis.Options, n int64, ttl time.Duration) {
	const rtt = 10 * time.Millisecond
	link := addLatency(t, server, rtt)
	link.Add(proxy.Fault{Kind: proxy.DropRequest, Commands: []string{"SET"}})
	var lost atomic.Int64
	client := settledClient(t, []*redis.Options{server}, &redlock.Options{Trace: &redlock.Trace{
		Orphan: func(i redlock.OrphanInfo) {
			if i.State == redlock.OrphanPending {
				lost.Add(1)
			}
		},
	}})
	eventually(t, 5*time.Minute, "enough SETs are lost", func() bool {
		before := lost.Load()
		concurrently(int(n-before), func(i int) {
			_, err := client.TryAcquire(t.Context(), fmt.Sprint("job-", before, "-", i), ttl)
			assert.Error(t, err)
		})
		link.Sever()
		time.Sleep(20 * rtt)
		return lost.Load() >= n
	})
}

func TestCleanupOfUnansweredSetsIsRateLimitedAndDecays(t *testing.T) {
	const sets, maxRate, ttl = 2000, 200, 10 * time.Minute
	fakeTime.run(t, func(t *testing.T, l layer) {
		// The server is scripted because miniredis is too slow for this many Lua calls.
		var cleanups atomic.Int64
		loseSets(t, l.endpoint(t, func(c net.Conn) {
			say(c, func(command string) string {
				if command != "EVALSHA" {
					return ""
				}
				cleanups.Add(1)
				return "$-1" // the key is absent
			})
		}), sets, ttl)

		cleanups.Store(0)
		var peak int64
		var perMinute [2*ttl/time.Minute + 2]int64
		for second := range 60 * len(perMinute) {
			time.Sleep(time.Second)
			synctest.Wait()
			n := cleanups.Swap(0)
			peak = max(peak, n)
			perMinute[second/60] += n
		}
		t.Log("commands per minute:", perMinute)
		assert.LessOrEqual(t, peak, int64(maxRate), "commands in one second")
		assert.GreaterOrEqual(t, perMinute[0], int64(sets), "cleanup must start promptly")
		assert.LessOrEqual(t, perMinute[8], min(perMinute[0], 60*maxRate)/2, "the rate must decay before the keys expire")
		assert.Zero(t, perMinute[len(perMinute)-1], "cleanup must end")
	})
}
