package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// An eventLog prints one line per event, with the elapsed time and the actor.
type eventLog struct {
	start time.Time

	mu  sync.Mutex
	out io.Writer // guarded by mu
}

func newEventLog(out io.Writer) *eventLog { return &eventLog{start: time.Now(), out: out} }

func (s *eventLog) line(who, what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.out, "%6.2fs  %-9s %s\n", time.Since(s.start).Seconds(), who, what)
}

// errNotOnce means that the job ran concurrently, repeatedly or never.
var errNotOnce = errors.New("the job did not run exactly once")

const (
	contenders = 3
	killAfter  = 3 // the step after which a node crashes
	lateness   = 300 * time.Millisecond
)

// runScenario starts the job on three servers at once and later on a fourth. It returns an
// error unless the job ran exactly once.
func runScenario(ctx context.Context, events *eventLog, f *nodeSet, job string) error {
	l := new(ledger)
	var servers []*server
	for i := range contenders + 1 {
		s, err := newServer(fmt.Sprintf("server-%d", i+1), f, l, events)
		if err != nil {
			return err
		}
		defer s.client.Shutdown(context.WithoutCancel(ctx)) //nolint:errcheck // no lock is held by then
		servers = append(servers, s)
	}
	late := servers[contenders]

	events.line("", fmt.Sprintf("%v, quorum %d; job %s takes %v; lock TTL %v", f, late.client.Quorum(), job, steps*step, ttl))
	if f.nodes == nil {
		events.line("", "the node crash is skipped with -nodes")
	}
	events.line("", fmt.Sprintf("%d servers start the job at the same time", contenders))
	together(ctx, f, events, servers[:contenders], job)

	if err := wait(ctx, lateness); err != nil {
		return err
	}
	late.logf("started the job late")
	late.settle(ctx, job, make(chan int, steps))

	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return verdict(l, job)
}

// together starts the job on all servers at once and returns when each has finished or skipped
// it. One in-memory node crashes while the job runs.
func together(ctx context.Context, f *nodeSet, events *eventLog, servers []*server, job string) {
	barrier := make(chan struct{})
	progress := make(chan int, contenders*steps)
	var running sync.WaitGroup
	for _, s := range servers {
		running.Go(func() {
			<-barrier
			s.settle(ctx, job, progress)
		})
	}
	close(barrier)
	go func() {
		running.Wait()
		close(progress)
	}()
	for i := range progress {
		if i == killAfter && f.nodes != nil {
			events.line("node-1", "crashed (injected fault)")
			f.nodes[0].Down()
		}
	}
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// verdict returns an error unless the job ran exactly once.
func verdict(l *ledger, job string) error {
	switch runs, overlaps := l.counts(); {
	case overlaps > 0:
		return fmt.Errorf("%w: %d of %d runs overlapped another", errNotOnce, overlaps, runs)
	case runs != 1:
		return fmt.Errorf("%w: it ran %d times", errNotOnce, runs)
	case l.done(job) == "":
		return fmt.Errorf("%w: the only run did not complete", errNotOnce)
	}
	return nil
}
