package redis_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// Whether a lock is released or expires, no per-name data such as a counter may remain on the
// server.
func TestNamesLeaveNothingOnAServer(t *testing.T) {
	t.Parallel()
	process.Need(t)
	const names, at, ttl = 10_000, 50, time.Hour
	masters := startServers(t, 1, process.Config{})
	client := connected(t, masters, patient())
	logs := monitor(t, masters)
	var wg sync.WaitGroup
	for i := range at {
		wg.Go(func() {
			for n := i; n < names; n += at {
				lock, err := client.TryAcquire(context.Background(), fmt.Sprintf("settle:%06d", n), ttl)
				if !assert.NoError(t, err) {
					return
				}
				if n%10 > 0 { // every tenth lock is left to expire
					assert.NoError(t, lock.Release(context.Background()))
				}
			}
		})
	}
	wg.Wait()
	record := logs[0].read()
	require.EqualValues(t, names/10, masters[0].Do("DBSIZE"), "only the unreleased locks are left")
	// Instead of waiting for the TTL, expire every key that would be gone by then.
	masters[0].Do("EVAL", `for _, key in ipairs(redis.call("KEYS", "*")) do
		local left = redis.call("PTTL", key)
		if left > 0 and left <= tonumber(ARGV[1]) then redis.call("PEXPIRE", key, 1) end
	end`, 0, ttl.Milliseconds())
	eventuallyClean(t, masters, bound)
	eventually(t, bound, "no key of any kind in any database, nor one that has expired", func() bool {
		return !strings.Contains(masters[0].Do("INFO", "keyspace").(string), "db")
	})

	total := replay(t, masters[0].String(), record, false)
	assert.Equal(t, names, total.sets)
	for _, c := range record {
		if strings.EqualFold(c.Args[0], "set") {
			assert.True(t, strings.HasPrefix(c.Args[1], "settle:"), "%q", c.Args)
		}
	}
}
