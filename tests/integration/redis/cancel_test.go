package redis_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// cleanupTime is how long the keys and goroutines of a cancelled call may outlive it.
const cleanupTime = 3 * time.Second

func TestRandomlyCancelledCallsLeaveNoKeys(t *testing.T) {
	onEachLayer(t, testRandomCancels)
}

func TestSoakRandomlyCancelledCallsLeaveNoKeys(t *testing.T) {
	soak.Only(t)
	onLayers(t, testRandomCancels, realTime)
}

func testRandomCancels(t *testing.T, l layer) {
	pairs, at, patience := int64(l.workload(10_000)), 64, 20*time.Millisecond
	if l.fake { // scripts are much slower on miniredis
		pairs, at, patience = 300, 16, 10*time.Millisecond
	}
	if testing.Short() {
		pairs /= 2
	}
	masters := l.start(t, 5)
	opts := patient()
	opts.RetryMax = 20 * time.Millisecond
	client := newClient(t, l.delayed(t, masters, time.Millisecond), opts)
	warm(t, client, "", masters...)
	listening(t, client, masters)
	goroutines := l.goroutines()

	var started, held, ended atomic.Int64
	var wg sync.WaitGroup
	pair := func(n int64) {
		timeout := rand.N(patience)
		if n%20 == 0 { // some calls succeed on any machine
			timeout = bound
		}
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		try := client.Acquire
		if rand.N(2) == 0 {
			try = client.TryAcquire
		}
		lock, err := try(ctx, fmt.Sprint("job ", rand.N(200)), time.Minute)
		assert.Equal(t, err == nil, lock != nil, "a lock or an error")
		if lock != nil {
			held.Add(1)
			assert.NoError(t, lock.Release(ctx)) // Release must work even if ctx has ended
		} else if ctx.Err() != nil {
			ended.Add(1)
		}
	}
	enough := func() bool { return held.Load() > pairs/50 && ended.Load() > pairs/50 }
	for range at {
		wg.Go(func() {
			for n := started.Add(1); n <= pairs || !enough() && n <= 20*pairs; n = started.Add(1) {
				pair(n)
			}
		})
	}
	wg.Wait()
	eventuallyClean(l.timing, masters, l.limit(cleanupTime))
	l.goroutinesBack(goroutines, cleanupTime)
	t.Logf("%d pairs: %d held, %d cancelled", held.Load()+ended.Load(), held.Load(), ended.Load())
	require.Greater(t, held.Load(), pairs/50, "too little happened")
	require.Greater(t, ended.Load(), pairs/50, "too little was cancelled")
}
