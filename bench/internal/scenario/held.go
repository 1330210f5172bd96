package scenario

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/wait"
)

// Held measures the cost of holding locks with keep-alive.
var Held = Scenario{
	Name:  "held",
	Title: "Cost of holding locks with keep-alive, five nodes",
	About: "One client acquires the locks as fast as it can and holds them all for two TTLs, extending each lock every third of its TTL. " +
		"Memory and goroutines are the growth of the whole process since before the first lock. The goroutine count is the median of samples taken while the locks are held. " +
		"The command rate is the mean over the nodes.",
	Run: func(ctx context.Context, e *Env) error {
		for _, h := range fullOrQuick(e,
			[]holding{{1_000, 5 * time.Second}, {10_000, 10 * time.Second}, {100_000, 30 * time.Second}},
			[]holding{{1_000, time.Second}},
		) {
			if err := inRounds(e, "", []holding{h}, func(h holding, _ trial) error { return e.held(ctx, h) }); err != nil {
				return err
			}
		}
		e.Add(e.table.totals("lost")...)
		return nil
	},
}

// A holding is one case of the scenario: how many locks to hold, and their TTL.
type holding struct {
	locks int
	ttl   time.Duration
}

func (h holding) String() string { return fmt.Sprintf("%d locks, TTL %v", h.locks, h.ttl) }

func (e *Env) held(ctx context.Context, h holding) error {
	f, err := fleet.Start(ctx, e.Kind, 5)
	if err != nil {
		return err
	}
	defer f.Close()
	var lost, failed atomic.Int64
	client, err := redlock.New(fleet.Options(f.Addrs()), &redlock.Options{
		Trace: &redlock.Trace{
			Ended: func(_ context.Context, i redlock.EndedInfo) {
				if errors.Is(i.Err, redlock.ErrLost) {
					lost.Add(1)
				}
			},
			Extended: func(_ context.Context, i redlock.ExtendedInfo) {
				if i.Err != nil {
					failed.Add(1)
				}
			},
		},
	})
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.Connect(ctx); err != nil {
		return err
	}
	before := footprint()
	locks, err := acquireAll(ctx, client, h)
	if err != nil {
		return err
	}
	if err := wait.For(ctx, 2*lease.FirstRepair); err != nil { // the memory includes the watches
		return err
	}
	after := footprint()

	if err := f.Reset(); err != nil {
		return err
	}
	began := time.Now()
	goroutines, err := watchGoroutines(ctx, 2*h.ttl)
	if err != nil {
		return err
	}
	took := time.Since(began).Seconds()
	stats, err := f.Stats()
	if err != nil {
		return err
	}
	lostLocks, failedExtensions := lost.Load(), failed.Load()
	_ = client.Close() // abandons the locks, which is harmless because the servers stop next
	runtime.KeepAlive(locks)

	var commands int64
	for _, s := range stats {
		commands += s.Locking()
	}
	add := func(quantity string, unit report.Unit, v float64, want *report.Want) {
		e.table.add("", []report.Param{report.P("locks", h.locks), report.P("TTL", h.ttl)}, quantity, unit, v, want)
	}
	n := float64(h.locks)
	add("bytes each", report.Bytes, (after.bytes-before.bytes)/n, report.Target(report.AtMost, 1024))
	add("goroutines each", report.Number, max(goroutines-before.goroutines, 0)/n, report.Target(report.AtMost, 0.01))
	add("commands/s a node", report.Rate, float64(commands)/float64(len(stats))/took, nil)
	add("extensions failed", report.Number, float64(failedExtensions), nil)
	add("lost", report.Number, float64(lostLocks), report.Target(report.Exactly, 0))
	return nil
}

func acquireAll(ctx context.Context, client *redlock.Client, h holding) ([]*redlock.Lock, error) {
	locks := make([]*redlock.Lock, h.locks)
	var g errgroup.Group
	g.SetLimit(64)
	for i := range locks {
		g.Go(func() (err error) {
			if locks[i], err = client.Acquire(ctx, fmt.Sprintf("held-%06d", i), h.ttl); err != nil {
				return err
			}
			return locks[i].KeepAlive(redlock.KeepAliveOptions{})
		})
	}
	return locks, g.Wait()
}

// A resourceUse is a snapshot of this process's resource use.
type resourceUse struct{ bytes, goroutines float64 }

func footprint() resourceUse {
	for range 2 { // the second cycle frees objects that had finalizers
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return resourceUse{float64(m.HeapAlloc + m.StackInuse), float64(runtime.NumGoroutine())}
}

// watchGoroutines returns the median number of goroutines during d.
func watchGoroutines(ctx context.Context, d time.Duration) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var readings report.Sample
	for tick := time.NewTicker(20 * time.Millisecond); ; {
		select {
		case <-tick.C:
			readings.Rounds = append(readings.Rounds, float64(runtime.NumGoroutine()))
		case <-ctx.Done():
			tick.Stop()
			if context.Cause(ctx) != context.DeadlineExceeded { //nolint:errorlint // the cause is never wrapped
				return 0, context.Cause(ctx)
			}
			return readings.Median(), nil
		}
	}
}
