package scenario

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/wait"
)

// cleanupGrace is how long a client has to remove its keys after its last call.
const cleanupGrace = nodeTimeout + time.Second

// Hygiene returns the scenario that counts orphaned keys.
func Hygiene(clients []contender.Contender) Scenario {
	return Scenario{
		Name:  "hygiene",
		Title: "Orphaned keys, five nodes",
		About: "128 goroutines acquire and release distinct locks. Any key that remains 1.05 s later is an orphan, which can block other clients until it expires. " +
			"In the cancellation case, the context of every third lock is cancelled at a random time in its first 2 ms. " +
			"Other libraries run a tenth as many locks, so compare the last column.",
		Run: func(ctx context.Context, e *Env) error {
			measured := without(clients, func(c contender.Contender) bool { return c.Fragile })
			return variantsInRounds(ctx, e, measured, []string{healthy, "a third cancelled", slow}, e.measureHygiene)
		},
	}
}

func (e *Env) measureHygiene(ctx context.Context, c contender.Contender, how string) error {
	if c.Nodes == 1 && how == slow {
		return nil // the client does not use the slow node
	}
	f, err := fleet.Start(ctx, e.Kind, 5)
	if err != nil {
		return err
	}
	defer f.Close()
	addrs := f.Addrs()
	if how == slow {
		far, stop, err := fleet.AddLatency(addrs[4], slowNodeRTT)
		if err != nil {
			return err
		}
		defer stop() //nolint:errcheck // the measurement is over by then
		addrs[4] = far
	}
	client, err := c.Open(ctx, addrs)
	if err != nil {
		return err
	}
	defer client.Close()

	pairs := fullOrQuick(e, 100_000, 5_000)
	if !c.Ours {
		pairs /= 10 // enough to estimate a rate
	}
	failed := hygienePairs(ctx, client, pairs, how == "a third cancelled")
	if err := wait.For(ctx, cleanupGrace); err != nil {
		return err
	}
	keys, err := f.Keys()
	if err != nil {
		return err
	}
	params := []report.Param{report.P("nodes", how)}
	var none *report.Want
	if c.Ours {
		none = report.Equals(0)
	}
	e.table.add(c.Name, params, "locks", report.Number, float64(pairs), nil)
	e.table.add(c.Name, params, "failed or cancelled", report.Number, float64(failed), nil)
	e.table.add(c.Name, params, "orphans", report.Number, float64(keys), none)
	e.table.add(c.Name, params, "orphans for 100 locks", report.Number, 100*float64(keys)/float64(pairs), nil)
	return nil
}

// hygienePairs acquires and releases the given number of locks, and returns how many pairs failed.
// The TTL is longer than the scenario, so that an orphaned key cannot expire before it is counted.
func hygienePairs(ctx context.Context, client contender.Client, pairs int, cancels bool) int {
	var next, failed atomic.Int64
	var all sync.WaitGroup
	for g := range 128 {
		all.Go(func() {
			rng := rand.New(rand.NewPCG(7, uint64(g)))
			for {
				i := next.Add(1)
				if i > int64(pairs) || ctx.Err() != nil {
					return
				}
				ctx, cancel := ctx, func() {}
				if cancels && i%3 == 0 {
					ctx, cancel = context.WithTimeout(ctx, time.Duration(rng.Int64N(int64(2*time.Millisecond))))
				}
				l, err := client.Acquire(ctx, fmt.Sprint("clean-", i), time.Hour)
				if err == nil {
					err = l.Release(ctx)
				}
				if err != nil {
					failed.Add(1)
				}
				cancel()
			}
		})
	}
	all.Wait()
	return int(failed.Load())
}
