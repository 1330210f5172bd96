package tests

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/race"
)

func TestFewWaitersPollWhenAKeyExpires(t *testing.T) {
	const waiters, ttl = 64, time.Second
	withQueueCase(t, 1, func(t *testing.T, c *queueCase) {
		expiry := time.Now().Add(ttl)
		occupy("crashed", ttl, c.nodes...)
		var all sync.WaitGroup
		for caller := range waiters {
			c.queue(t.Context(), t, &all, caller, c.client(t, nil), 100*time.Millisecond)
		}
		time.Sleep(time.Until(expiry))
		before := c.commands()
		time.Sleep(90 * time.Millisecond)
		assert.Equal(t, 1, c.grants())
		assert.Less(t, c.commands()-before, waiters/2.0)
		all.Wait()
		assert.IsIncreasing(t, c.order)
	})
}

func TestAWaiterNoticesAnExpiryAfterEarlierWaitersHaveLeft(t *testing.T) {
	const earlier = 4
	for ttl := 10 * time.Second; ttl < 15*time.Second; ttl += race.Stride * time.Second / 2 {
		withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
			expiry := time.Now().Add(ttl)
			occupy("crashed", ttl, c.nodes...)
			impatient, cancel := context.WithTimeout(t.Context(), ttl-10*oneWay)
			defer cancel()
			var all sync.WaitGroup
			for caller := range earlier {
				c.queue(impatient, t, &all, caller, c.client(t, nil), 0)
			}
			_, err := c.client(t, nil).Acquire(t.Context(), lockName, time.Minute)
			require.NoError(t, err)
			assert.Less(t, time.Since(expiry), earlier*50*time.Millisecond+20*oneWay)
			all.Wait()
		})
	}
}
