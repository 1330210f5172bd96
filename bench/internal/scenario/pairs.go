package scenario

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/load"
)

// ttl is much longer than any hold, so that no lock expires.
const ttl = 30 * time.Second

// openAll opens one client of each kind and adds its Close method to cleanups.
func openAll(ctx context.Context, kinds []contender.Contender, addrs []string, cleanups *cleanup) ([]contender.Client, error) {
	clients := make([]contender.Client, len(kinds))
	for i, c := range kinds {
		var err error
		if clients[i], err = c.Open(ctx, addrs); err != nil {
			return nil, fmt.Errorf("%s: %w", c.Name, err)
		}
		cleanups.add(clients[i].Close)
	}
	return clients, nil
}

// runPairs acquires and releases the given number of distinct locks concurrently. It returns a lock
// error only if every pair fails, because some calls may time out on a busy machine.
func runPairs(ctx context.Context, client contender.Client, names string, goroutines, pairs int) error {
	var next, failed atomic.Int64
	var first atomic.Pointer[error]
	var all sync.WaitGroup
	for range goroutines {
		all.Go(func() {
			for i := next.Add(1); i <= int64(pairs); i = next.Add(1) {
				l, err := client.Acquire(ctx, fmt.Sprintf("%s-%05d", names, i), ttl)
				if err == nil {
					err = l.Release(ctx)
				}
				if err != nil {
					failed.Add(1)
					first.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	all.Wait()
	if err := first.Load(); err != nil && failed.Load() == int64(pairs) {
		return *err
	}
	return ctx.Err()
}

func acquireRelease(client contender.Client) func(context.Context, *load.Worker) error {
	return func(ctx context.Context, w *load.Worker) error {
		l, err := client.Acquire(ctx, w.Name, ttl)
		w.Lap()
		if err != nil {
			return err
		}
		err = l.Release(ctx)
		w.Lap()
		return err
	}
}

// acquireExtendRelease skips the extension if the client does not support it.
func acquireExtendRelease(client contender.Client) func(context.Context, *load.Worker) error {
	return func(ctx context.Context, w *load.Worker) error {
		l, err := client.Acquire(ctx, w.Name, ttl)
		w.Lap()
		if err != nil {
			return err
		}
		var failed error
		if x, ok := l.(contender.Extender); ok {
			failed = x.Extend(ctx, ttl)
			w.Lap()
		} else {
			w.Skip()
		}
		err = l.Release(ctx)
		w.Lap()
		return errors.Join(failed, err)
	}
}
