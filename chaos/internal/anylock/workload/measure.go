package workload

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

const (
	measureAttempts = 3                // attempts per client
	measureTimeout  = 30 * time.Second // the minimum timeout of each call
)

// Measure makes all clients acquire and release the lock a few times, without faults. It returns
// the median time of a successful acquire and release, or zero if there was none. The clients run
// concurrently, because they also compete for the CPU in a scenario.
//
// Measure returns an error if a command fails without ever connecting to a node.
func Measure(ctx context.Context, config Config) (time.Duration, error) {
	config.Recovery = max(config.Recovery, measureTimeout)
	byClient := make([][]time.Duration, config.Plan.Clients)
	r, err := withClients(ctx, config, func(r *run, ctx context.Context) error {
		var running atomic.Int32
		var finished atomic.Int64 // when the first successful client finished, on the log's clock
		for i := range r.clients {
			running.Add(1)
			r.workers.Go(func() {
				defer running.Add(-1)
				if byClient[i] = r.clients[i].Load().measure(); len(byClient[i]) > 0 {
					finished.CompareAndSwap(0, int64(r.Log.Now()))
				}
			})
		}
		// A waiter that has missed its wake-up must not delay the run until its timeout.
		r.until(ctx, 3*r.Recovery, func() bool {
			first := time.Duration(finished.Load())
			return running.Load() == 0 || first > 0 && r.Log.Now() > 2*first+r.ttl
		})
		return nil
	})
	if err != nil {
		return 0, err
	}
	times := slices.Concat(byClient...)
	if len(times) == 0 {
		return 0, r.startFailure()
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}

// measure returns the times of the client's successful attempts. It gives up after a timeout.
func (c *client) measure() (times []time.Duration) {
	for i, end := 0, c.Log.Now()+c.Recovery; i < measureAttempts && c.ctx.Err() == nil && c.Log.Now() < end; i++ {
		start := c.Log.Now()
		if h := c.acquire(false, c.Recovery); h != nil {
			h.release()
			times = append(times, c.Log.Now()-start)
			continue
		}

		dice := seeded.Dice(c.Seed).For(uint64(c.number), uint64(i))
		if c.backOff(dice, c.Log.Now()-start) != nil {
			break
		}
	}
	return times
}

// startFailure returns the error of a command that never reached a node, with the end of its error
// output. It returns nil for any other lock.
func (r *run) startFailure() error {
	events, command := r.Log.Events(), r.clients[0].Load().command
	i := slices.IndexFunc(events, func(e history.Event) bool { return e.Kind == history.Failed && e.Text != "" })
	if i < 0 || command == nil || r.Connected() {
		return nil
	}
	text := humanize.Clean(events[i].Text) + lastLines(r.Redact(command.stderr.String()))
	return fmt.Errorf("%w, or does not use REDLOCK_NODES: %s", errCannotStart, text)
}
