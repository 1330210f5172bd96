package redis_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// A client that shuts down during an acquisition must leave no key, which would block other clients
// for its whole TTL.
func TestShutdownsDuringAcquisitionsLeaveNoKeys(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		for i := range 60 {
			client := newClient(t, l.delayed(t, masters, 210*time.Microsecond), patient())
			if i%2 == 0 {
				require.NoError(t, client.Connect(context.Background()))
			}
			var all sync.WaitGroup
			for j := range 4 {
				all.Go(func() {
					_, err := client.TryAcquire(context.Background(), fmt.Sprint("job ", i, j), time.Hour, func(o *redlock.Options) {
						o.ReleaseOnShutdown = true
					})
					if err != nil {
						assert.ErrorIs(t, err, redlock.ErrClosed)
					}
				})
			}
			time.Sleep(time.Duration(i) * 20 * time.Microsecond)
			require.NoError(t, client.Shutdown(context.Background()))
			for _, m := range masters {
				assert.Empty(t, m.Do("KEYS", "*"), "shutdown %d", i)
			}
			all.Wait()
		}
	})
}
