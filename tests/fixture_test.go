package tests

import (
	"context"
	"errors"
	"runtime"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

var ctx = context.Background()

// keys returns the total number of keys on the nodes.
func keys(nodes []*redlocktest.Node) int {
	n := 0
	for _, node := range nodes {
		n += node.Len()
	}
	return n
}

// maxAttempts is the number of acquisition attempts that a client runs concurrently.
const maxAttempts = 512

// callsWithTTL has one function for each basic call that takes a TTL. Extend uses the lock
// argument, and the other calls use the client.
var callsWithTTL = map[string]func(c *redlock.Client, lock *redlock.Lock, ttl time.Duration) error{
	"TryAcquire": func(c *redlock.Client, _ *redlock.Lock, ttl time.Duration) error {
		_, err := c.TryAcquire(context.Background(), "another", ttl)
		return err
	},
	"Acquire": func(c *redlock.Client, _ *redlock.Lock, ttl time.Duration) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, err := c.Acquire(ctx, "another", ttl)
		return err
	},
	"Do": func(c *redlock.Client, _ *redlock.Lock, ttl time.Duration) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		return c.Do(ctx, "another", ttl, mustNotRun)
	},
	"TryDo": func(c *redlock.Client, _ *redlock.Lock, ttl time.Duration) error {
		return c.TryDo(context.Background(), "another", ttl, mustNotRun)
	},
	"Extend": func(_ *redlock.Client, lock *redlock.Lock, ttl time.Duration) error {
		return lock.Extend(context.Background(), ttl)
	},
}

func mustNotRun(context.Context, *redlock.Lock) error { return errors.New("it ran without the lock") }

func nothing(context.Context, *redlock.Lock) error { return nil }

// jobStatus classifies the result of a job in the same way as the README's example program.
func jobStatus(err error) string {
	switch {
	case redlock.Ran(err) && err == nil:
		return "done"
	case redlock.Ran(err):
		return "failed"
	case errors.Is(err, redlock.ErrHeld):
		return "skipped"
	default:
		return "not run"
	}
}

// heapGrowth returns how many bytes f adds to the live heap. Like [testing.AllocsPerRun], it uses
// one processor, because the runtime allocates for each processor and thread that it starts to use.
func heapGrowth(f func()) int64 {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	before := heapInUse()
	f()
	return heapInUse() - before
}

func heapInUse() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

const ms = time.Millisecond
