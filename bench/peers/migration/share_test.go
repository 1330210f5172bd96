package migration_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

// BenchmarkShare measures how a contended lock is shared between one old client and three redlock
// clients with the default backoff. Each client holds the lock for 5 ms, pauses, and acquires it
// again. One iteration is one lock, so run it with a count such as -benchtime 1000x.
func BenchmarkShare(b *testing.B) {
	for _, old := range []deployment{
		redsyncWith("redsync-default"),
		redsyncWith("redsync-10ms", redsync.WithRetryDelayFunc(func(int) time.Duration {
			return 5*time.Millisecond + rand.N(10*time.Millisecond)
		})),
		redislockWith("redislock-default", redislock.NoRetry()),
		redislockWith("redislock-10ms", redislock.LinearBackoff(10*time.Millisecond)),
	} {
		for _, pause := range []time.Duration{0, 5 * time.Millisecond} {
			for _, polling := range []bool{false, true} {
				b.Run(fmt.Sprintf("%s/pause=%v/polling=%t", old.name, pause, polling), func(b *testing.B) {
					ours := redlockWith("redlock", old.nodes, redlock.Options{Polling: polling})
					locks := countLocks(b, pause, old, ours, ours, ours)
					b.ReportMetric(0, "ns/op")
					b.ReportMetric(float64(locks[0]), "old-locks")
					b.ReportMetric(float64(slices.Min(locks[1:])), "redlock-min-locks")
					b.ReportMetric(float64(slices.Max(locks[1:])), "redlock-max-locks")
				})
			}
		}
	}
}

// countLocks runs one client of each deployment, and returns how many locks each got.
func countLocks(b *testing.B, pause time.Duration, deployments ...deployment) []int {
	servers := process.Nodes(b, deployments[0].nodes, process.Config{})
	ctx, cancel := context.WithCancel(b.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()

	var holders atomic.Int32
	granted := make(chan int)
	for i, d := range deployments {
		c := d.open(b, servers)
		workers.Go(func() {
			for ctx.Err() == nil {
				switch err := takeTurn(ctx, c, "busy", &holders, 5*time.Millisecond); {
				case err == nil:
					select {
					case granted <- i:
					case <-ctx.Done():
					}
					time.Sleep(pause)
				case errors.Is(err, redislock.ErrNotObtained): // NoRetry was used, so retry here
					time.Sleep(100 * time.Millisecond)
				case errors.Is(err, errOverlap) || ctx.Err() == nil:
					b.Errorf("%s: %v", d.name, err)
					cancel()
				}
			}
		})
	}
	locks := make([]int, len(deployments))
	for b.Loop() {
		select {
		case i := <-granted:
			locks[i]++
		case <-ctx.Done():
			b.FailNow()
		}
	}
	return locks
}

var errOverlap = errors.New("two clients hold the lock")

// takeTurn waits for a lock, holds it and releases it. All clients of the lock share the counter of
// holders, and takeTurn returns errOverlap if that counter shows a second holder.
func takeTurn(ctx context.Context, c client, name string, holders *atomic.Int32, hold time.Duration) error {
	l, err := c.wait(ctx, name)
	if err != nil {
		return err
	}
	if holders.Add(1) > 1 {
		err = errOverlap
	}
	time.Sleep(hold)
	holders.Add(-1)
	return errors.Join(err, l.release(ctx))
}
