package redis_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// concurrently runs n callers and waits for them to return.
func concurrently(n int, caller func(i int)) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { caller(i) })
	}
	wg.Wait()
}

// arrivals returns a function that sleeps for a seeded random time of up to limit. Callers
// need independent arrival times: in lockstep they share a batch and never wait for each other.
func arrivals(caller int, limit time.Duration) (pause func()) {
	var draws uint64
	return func() {
		draws++
		time.Sleep(seeded.Dice(1).For(uint64(caller)).For(draws).In(0, limit))
	}
}

// acquireAndRelease acquires and releases a lock that only this caller uses.
func acquireAndRelease(ctx context.Context, client *redlock.Client, caller int) error {
	lock, err := client.TryAcquire(ctx, fmt.Sprint("job-", caller), time.Minute)
	if err != nil {
		return err
	}
	return lock.Release(ctx)
}

// An errorCount summarizes concurrent results, so that a test reports many failures once.
type errorCount struct {
	mu            sync.Mutex
	total, failed int   // guarded by mu
	first         error // guarded by mu
}

func (c *errorCount) add(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total++
	if err == nil {
		return
	}
	if c.failed++; c.first == nil {
		c.first = err
	}
}

// err returns nil if there is at least one result and no failure.
func (c *errorCount) err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.total == 0:
		return errors.New("no results")
	case c.failed > 0:
		return fmt.Errorf("%d of %d failed, first: %w", c.failed, c.total, c.first)
	}
	return nil
}
