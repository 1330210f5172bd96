package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const introduction = `server-1 starts a job three times, under a lock on three in-memory nodes:
  1. node-3 crashes and restarts without its data. The job keeps its lock and completes.
  2. server-2 holds the lock. The job is skipped.
  3. node-1 is down and node-2 hangs. There is no quorum, so the job does not run.
The warnings and the error in the log are expected.
`

const (
	ttl  = 10 * time.Second
	rest = time.Second // pause after each step of the job, long enough for an extension
)

// job maps a lock name to a metric label of low cardinality: "settle:2026-06-30" becomes
// "settle".
func job(name string) string {
	before, _, _ := strings.Cut(name, ":")
	return before
}

// connect returns a new client. Each server has its own client, as separate processes would.
func connect(nodes []*redlocktest.Node, opts *redlock.Options) (*redlock.Client, error) {
	conns := make([]node.Node, len(nodes))
	for i, n := range nodes {
		conns[i] = n.Conn()
	}
	return redlock.NewFrom(conns, opts)
}

// runScenario performs the three runs that the package comment describes. It returns an error if a
// run has an unexpected result.
func runScenario(ctx context.Context, hooks *redlock.Trace, tracer trace.Tracer) error {
	nodes := redlocktest.Nodes(3)
	// A hook can still be running after the call that caused it has returned. The timeout of
	// node-2 is the last event, so the log and the metrics are complete once it is reported.
	reporting, reported := context.WithCancel(ctx)
	defer reported()
	hooks = redlock.Traces(hooks, &redlock.Trace{NodeChanged: func(h redlock.NodeHealth) {
		if h.Node == "node-2" && h.State == redlock.NodeSuspect {
			reported()
		}
	}})
	server, err := connect(nodes, &redlock.Options{
		Owner: "server-1", Trace: hooks, KeepAlive: redlock.KeepAliveOptions{Every: rest / 2},
	})
	if err != nil {
		return err
	}
	defer server.Close()
	other, err := connect(nodes, &redlock.Options{Owner: "server-2"})
	if err != nil {
		return err
	}
	defer other.Close()

	// settle runs the job in its own span, which becomes the parent of the lock's spans.
	settle := func(day string, work func(context.Context) error) error {
		ctx, span := tracer.Start(ctx, "settle "+day)
		defer span.End()
		return server.TryDo(ctx, "settle:"+day, ttl, func(ctx context.Context, _ *redlock.Lock) error { return work(ctx) })
	}

	err = settle("2026-06-29", func(ctx context.Context) error {
		return steps(ctx, func() {}, nodes[2].Down, func() { nodes[2].Forget(); nodes[2].Up() }, func() {})
	})
	if err != nil {
		return fmt.Errorf("run 1 did not complete: %w", err)
	}

	lock, err := other.TryAcquire(ctx, "settle:2026-06-30", ttl)
	if err != nil {
		return err
	}
	skipped := settle("2026-06-30", func(context.Context) error { return nil })
	if !errors.Is(skipped, redlock.ErrHeld) {
		return unexpected(2, skipped, redlock.ErrHeld)
	}
	if err := lock.Release(ctx); err != nil {
		return err
	}

	nodes[0].Down()
	nodes[1].Hang()
	failed := settle("2026-06-30", func(context.Context) error { return nil })
	if !errors.Is(failed, redlock.ErrNoQuorum) {
		return unexpected(3, failed, redlock.ErrNoQuorum)
	}
	<-reporting.Done()
	return context.Cause(ctx)
}

func unexpected(run int, got, want error) error {
	if got == nil {
		return fmt.Errorf("run %d acquired the lock, want %w", run, want)
	}
	return fmt.Errorf("run %d returned %w, want %w", run, got, want)
}

// steps calls the functions in order and pauses after each.
func steps(ctx context.Context, all ...func()) error {
	for _, step := range all {
		step()
		select {
		case <-time.After(rest):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
