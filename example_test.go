package redlock_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Several servers start this program at the same time, and one of them runs the job. A server
// that starts after the job has finished runs it again; package once prevents that.
func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := nightly(ctx)
	stop()
	if err != nil {
		log.Fatal(err) // exit status 1: cron, systemd or Kubernetes reports it
	}
}

func nightly(ctx context.Context) error {
	client, err := redlock.Open([]string{"redis://lock-a:6379", "redis://lock-b:6379", "redis://lock-c:6379"}, nil)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_ = client.Shutdown(ctx) // the result of the job matters more
	}()
	err = client.Do(ctx, "settle:2026-06-30", 30*time.Second, settle,
		redlock.SkipHeld(),              // do not wait for another holder
		redlock.WaitAtMost(time.Minute), // but wait for unreachable nodes
	)
	if errors.Is(err, redlock.ErrHeld) {
		log.Print("skipped: ", err) // another server is already running it
		return nil
	}
	return err
}

// settle is the job. ctx is cancelled when the lock is lost or a signal arrives.
func settle(ctx context.Context, lock *redlock.Lock) error { return ctx.Err() }

// exampleClient returns a client with its own connections to in-memory nodes. A real program calls
// Open or New.
func exampleClient(nodes []*redlocktest.Node, opts *redlock.Options) *redlock.Client {
	var conns []node.Node
	for _, n := range nodes {
		conns = append(conns, n.Conn())
	}
	if opts == nil {
		opts = new(redlock.Options)
	}
	opts.NodeTimeout = 5 * time.Second // the output must not depend on CPU load
	opts.RetryFor = cmp.Or(opts.RetryFor, 15*time.Second)
	client, err := redlock.NewFrom(conns, opts)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func ExampleNew() {
	client, err := redlock.New([]*redis.Options{
		{Addr: "redis-a:6379", Username: "locks", Password: os.Getenv("REDIS_PASSWORD")},
		{Addr: "redis-b:6379", Username: "locks", Password: os.Getenv("REDIS_PASSWORD")},
		{Addr: "redis-c:6379", Username: "locks", Password: os.Getenv("REDIS_PASSWORD")},
	}, &redlock.Options{KeyPrefix: "locks:", Owner: "billing-7"})
	if err != nil {
		fmt.Println(err) // New does no I/O, so only invalid arguments cause an error
		return
	}
	defer client.Close()
	fmt.Println(client.Quorum(), "of", len(client.Nodes()))
	// Output: 2 of 3
}

// Do runs a job under a lock, which it extends until the job returns.
func ExampleClient_Do() {
	//nolint:errcheck // the job's result matters more than that of Shutdown
	run := func(ctx context.Context) error {
		client, err := redlock.Open([]string{"redis://lock-a", "redis://lock-b", "redis://lock-c"}, nil)
		if err != nil {
			return err
		}
		defer client.Shutdown(context.Background())
		err = client.Do(ctx, "settle", 30*time.Second, settle, redlock.SkipHeld(), redlock.WaitAtMost(time.Minute))
		if errors.Is(err, redlock.ErrHeld) {
			return nil // another server is running the job
		}
		return err
	}
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

// Two servers get a request for the same order, and the second refuses it.
func ExampleClient_TryDo() {
	nodes := redlocktest.Nodes(3)
	one := exampleClient(nodes, &redlock.Options{Owner: "server-1"})
	two := exampleClient(nodes, &redlock.Options{Owner: "server-2"})
	defer one.Close()
	defer two.Close()
	ctx := context.Background()

	err := one.TryDo(ctx, "order:17", 30*time.Second, func(context.Context, *redlock.Lock) error {
		fmt.Println("server-1 works")
		err := two.TryDo(ctx, "order:17", 30*time.Second, func(context.Context, *redlock.Lock) error {
			fmt.Println("never printed")
			return nil
		})
		fmt.Println("server-2 refuses:", errors.Is(err, redlock.ErrHeld))
		return nil
	})
	fmt.Println("server-1:", err)
	// Output:
	// server-1 works
	// server-2 refuses: true
	// server-1: <nil>
}

// A QuorumError names the holder of the lock, and has each node's reply.
func ExampleClient_TryAcquire() {
	nodes := redlocktest.Nodes(3)
	one := exampleClient(nodes, &redlock.Options{Owner: "server-1"})
	two := exampleClient(nodes, &redlock.Options{Owner: "server-2"})
	defer one.Close()
	defer two.Close()
	ctx := context.Background()

	lock, err := one.TryAcquire(ctx, "settle:2026-06-30", 30*time.Second)
	if err != nil {
		fmt.Println(err)
		return
	}
	_, err = two.TryAcquire(ctx, "settle:2026-06-30", 30*time.Second)
	var q *redlock.QuorumError
	if errors.Is(err, redlock.ErrHeld) && errors.As(err, &q) {
		fmt.Println("held by", q.Holder())
	}
	fmt.Println("released:", lock.Release(ctx) == nil)
	// Output:
	// held by server-1
	// released: true
}

// Acquire waits for the lock until its context ends.
func ExampleClient_Acquire() {
	nodes := redlocktest.Nodes(3)
	one := exampleClient(nodes, &redlock.Options{Owner: "server-1"})
	two := exampleClient(nodes, &redlock.Options{Owner: "server-2"})
	defer one.Close()
	defer two.Close()
	held, err := one.TryAcquire(context.Background(), "report", 30*time.Second)
	if err != nil {
		fmt.Println(err)
		return
	}

	time.AfterFunc(20*time.Millisecond, func() {
		fmt.Println("server-1 releases")
		_ = held.Release(context.Background())
	})

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	lock, err := two.Acquire(ctx, "report", 30*time.Second)
	if err != nil {
		fmt.Println(err) // after a timeout, matches both DeadlineExceeded and ErrHeld
		return
	}
	fmt.Println("server-2 holds the lock")
	fmt.Println("released:", lock.Release(ctx) == nil)
	// Output:
	// server-1 releases
	// server-2 holds the lock
	// released: true
}

// The lock's context is cancelled when the lock is lost.
func ExampleLock_Context() {
	skewed := clock.NewSkewed(clock.System())
	client := exampleClient(redlocktest.Nodes(3), &redlock.Options{Clock: skewed})
	defer client.Close()

	lock, err := client.TryAcquire(context.Background(), "report", 30*time.Second)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, cancel := lock.Context(context.Background())
	defer cancel()

	skewed.Step(30 * time.Second) // the TTL passes without an extension
	<-ctx.Done()
	fmt.Println("lost:", errors.Is(context.Cause(ctx), redlock.ErrLost))
	// Output: lost: true
}

// A holder that has lost its lock, and does not know it yet, writes late. The store refuses it.
func ExampleLock_Fence() {
	nodes := redlocktest.Nodes(3)
	client := exampleClient(nodes, &redlock.Options{Fencing: true})
	defer client.Close()
	newest := int64(0) // the store's greatest token; a real store checks it in the write's transaction
	write := func(lock *redlock.Lock) bool {
		if lock.Fence() < newest {
			return false
		}
		newest = lock.Fence()
		return true
	}

	ctx := context.Background()
	first, err := client.TryAcquire(ctx, "settle:2026-06-30", 30*time.Second)
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, n := range nodes {
		n.Delete("settle:2026-06-30") // simulates an eviction
	}
	second, err := client.TryAcquire(ctx, "settle:2026-06-30", 30*time.Second)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("the second holder writes:", write(second))
	fmt.Println("the first one, later:", write(first))
	// Output:
	// the second holder writes: true
	// the first one, later: false
}

// KeepAlive extends a lock in the background, for a job that may outlast the TTL.
// Do and TryDo call it for you.
func ExampleLock_KeepAlive() {
	skewed := clock.NewSkewed(clock.System())
	extended := make(chan error, 1)
	client := exampleClient(redlocktest.Nodes(3), &redlock.Options{
		Clock: skewed,
		Trace: &redlock.Trace{Extended: func(_ context.Context, i redlock.ExtendedInfo) { extended <- i.Err }},
	})
	defer client.Close()
	ctx := context.Background()

	lock, err := client.TryAcquire(ctx, "report", 10*time.Minute)
	if err != nil {
		fmt.Println(err)
		return
	}
	if err := lock.KeepAlive(redlock.KeepAliveOptions{MaxHold: time.Hour}); err != nil {
		fmt.Println(err)
		return
	}
	skewed.Step(6 * time.Minute)
	fmt.Println("extended:", <-extended == nil)
	skewed.Step(6 * time.Minute)
	fmt.Println("held after more than the TTL:", lock.Err() == nil)
	fmt.Println("released:", lock.Release(ctx) == nil)
	// Output:
	// extended: true
	// held after more than the TTL: true
	// released: true
}

// A failed extension leaves the lock as it was.
func ExampleLock_Extend() {
	nodes := redlocktest.Nodes(3)
	client := exampleClient(nodes, &redlock.Options{RetryFor: time.Second})
	defer client.Close()
	ctx := context.Background()

	lock, err := client.TryAcquire(ctx, "report", 10*time.Minute)
	if err != nil {
		fmt.Println(err)
		return
	}
	err = lock.Extend(ctx, 30*time.Minute)
	fmt.Println("extended:", err == nil, lock.Remaining() > 25*time.Minute)

	nodes[0].Down()
	nodes[1].Down()
	err = lock.Extend(ctx, 60*time.Minute)
	fmt.Println("no quorum:", errors.Is(err, redlock.ErrNoQuorum))
	fmt.Println("still held:", lock.Err() == nil, lock.Remaining() > 25*time.Minute)
	// Output:
	// extended: true true
	// no quorum: true
	// still held: true true
}

// Shutdown cancels running work, and waits until it has released its lock.
func ExampleClient_Shutdown() {
	client := exampleClient(redlocktest.Nodes(3), nil)
	working, done := make(chan struct{}), make(chan error)
	go func() {
		done <- client.Do(context.Background(), "report", 30*time.Second,
			func(ctx context.Context, _ *redlock.Lock) error {
				close(working)
				<-ctx.Done()
				fmt.Println("told to stop:", errors.Is(context.Cause(ctx), redlock.ErrClosed))
				return context.Cause(ctx)
			})
	}()
	<-working

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	fmt.Println("shut down:", client.Shutdown(ctx))
	fmt.Println("the lock was held until the end:", !errors.Is(<-done, redlock.ErrLost))
	// Output:
	// told to stop: true
	// shut down: <nil>
	// the lock was held until the end: true
}

// A Trace reports lock and node events to logs or metrics.
func ExampleTrace() {
	log := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{} // the example's output must not change
			}
			return a
		},
	}))
	nodes := redlocktest.Nodes(3)
	client := exampleClient(nodes, &redlock.Options{Trace: &redlock.Trace{
		Attempt: func(ctx context.Context, i redlock.AttemptInfo) {
			log.InfoContext(ctx, "attempt", "lock", i.Name, "try", i.Try, "won", i.Err == nil)
		},
		Ended: func(ctx context.Context, i redlock.EndedInfo) {
			if errors.Is(i.Err, redlock.ErrLost) {
				log.WarnContext(ctx, "lost", "lock", i.Name, "err", i.Err)
			}
		},
		Released: func(ctx context.Context, i redlock.ReleasedInfo) {
			log.InfoContext(ctx, "released", "lock", i.Name, "err", i.Err)
		},
		NodeChanged: func(h redlock.NodeHealth) {
			log.Warn("node", "node", h.Node, "state", h.State, "err", h.Err)
		},
	}})
	ctx := context.Background()

	if lock, err := client.TryAcquire(ctx, "report", 30*time.Second); err == nil {
		_ = lock.Release(ctx) // the trace logs the result
	}
	_, _ = client.TryAcquire(ctx, "bill", 30*time.Second)
	_ = client.Close() // while "bill" is held
	// Output:
	// level=INFO msg=attempt lock=report try=1 won=true
	// level=INFO msg=released lock=report err=<nil>
	// level=INFO msg=attempt lock=bill try=1 won=true
	// level=WARN msg=lost lock=bill err="redlock: \"bill\": lock lost: client closed"
}
