package scenario

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/wait"
)

// IdleClient returns the scenario in which locks are acquired infrequently.
func IdleClient(clients []contender.Contender) Scenario {
	return Scenario{
		Name:  "seldom",
		Title: "Acquire latency after an idle period, three nodes",
		About: "One goroutine sleeps, then acquires and releases a lock. The client is predicted to reuse its idle connections and open no new ones.",
		Run: func(ctx context.Context, e *Env) error {
			idle := []time.Duration{2 * time.Millisecond, 20 * time.Millisecond, 100 * time.Millisecond, time.Second}
			return variantsInRounds(ctx, e, clients, idle, e.measureIdleClient)
		},
	}
}

func (e *Env) measureIdleClient(ctx context.Context, c contender.Contender, idle time.Duration) error {
	f, err := fleet.Start(ctx, e.Kind, 3)
	if err != nil {
		return err
	}
	defer f.Close()
	client, err := c.Open(ctx, f.Addrs())
	if err != nil {
		return err
	}
	defer client.Close()
	if err := runPairs(ctx, client, "warm", 1, 20); err != nil {
		return err
	}
	if err := f.Reset(); err != nil {
		return err
	}
	pairs := int(fullOrQuick(e, 5*time.Second, time.Second) / idle)
	pairs = min(max(pairs, fullOrQuick(e, 10, 3)), 200)
	var took []time.Duration
	for i := range pairs {
		if err := wait.For(ctx, idle); err != nil {
			return err
		}
		start := time.Now()
		l, err := client.Acquire(ctx, fmt.Sprint("seldom-", i), ttl)
		if err != nil {
			return err
		}
		took = append(took, time.Since(start))
		if err := l.Release(ctx); err != nil {
			return err
		}
	}
	stats, err := f.Stats()
	if err != nil {
		return err
	}
	var made int64
	for _, s := range stats {
		made += s.Calls["hello"] // sent once per connection
	}
	slices.Sort(took)
	params := []report.Param{report.P("idle", idle.String())}
	e.table.add(c.Name, params, "p50", report.Time, float64(took[len(took)/2].Nanoseconds())/1000, nil)
	e.table.add(c.Name, params, "longest", report.Time, float64(took[len(took)-1].Nanoseconds())/1000, nil)
	var none *report.Want
	if c.Ours {
		none = report.Equals(0)
	}
	e.table.add(c.Name, params, "connections", report.Number, float64(made), none)
	return nil
}
