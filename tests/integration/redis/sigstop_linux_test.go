package redis_test

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func init() { programs["busy client"] = busyClient }

// busyClient acquires, extends and releases locks on several goroutines. It prints the first
// error, or "ok" after each batch of calls.
func busyClient() {
	o, client := begin()
	ctx := context.Background()
	for batch := 0; ; batch++ {
		var failures errorCount
		concurrently(16, func(i int) {
			for n := range 10 {
				lock, err := client.TryAcquire(ctx, fmt.Sprint(o.Name, batch, "-", i, "-", n), o.TTL)
				if err == nil {
					err = errors.Join(lock.Extend(ctx, o.TTL), lock.Release(ctx))
				}
				failures.add(err)
			}
		})
		if err := failures.err(); err != nil {
			fmt.Printf("failed: %q\n", err)
			return
		}
		fmt.Println("ok")
	}
}

// This is a soak test because the servers must reply within a NodeTimeout that is shorter
// than the pause.
func TestSoakClientStoppedDuringCallsFailsNone(t *testing.T) {
	soak.Only(t)
	realTime.run(t, func(t *testing.T, l layer) {
		o := order{Name: "job-", TTL: time.Minute, NodeTimeout: nodeTimeout}
		for _, server := range options(l.start(t, 3)) {
			o.Addrs = append(o.Addrs, server.Addr)
		}
		p := run(t, "busy client", o)
		requireBatches := func(n int) {
			for range n {
				require.Equal(l.timing, "ok", p.next("ok", "failed"))
			}
		}
		requireBatches(1)
		jitter := arrivals(0, 20*time.Millisecond)
		for range 8 {
			jitter()
			p.signal(syscall.SIGSTOP)
			time.Sleep(2*nodeTimeout + maxSilence)
			requireBatches(len(p.lines))
			p.signal(syscall.SIGCONT)
			requireBatches(2) // the interrupted batch and the next
		}
	})
}
