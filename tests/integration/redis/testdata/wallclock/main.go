// Command wallclock holds locks on the servers named by its arguments, and reports any incorrect
// behavior. It is built with a modified time package whose wall clock jumps.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
)

const shortTTL = 3 * time.Second

func main() {
	ttl := flag.Duration("ttl", shortTTL, "TTL of the lock that is kept alive")
	flag.Parse()
	if err := hold(flag.Args(), *ttl); err != nil {
		fmt.Println("WRONG:", err)
		os.Exit(1)
	}
	fmt.Println("held, extended, released and lost in time")
}

func hold(addrs []string, ttl time.Duration) error {
	if jump := time.Now().Round(0).Sub(time.Now().Round(0)).Abs(); jump < time.Hour {
		return fmt.Errorf("the wall clock moved by %v: nothing is shown", jump)
	}
	opts := make([]*redis.Options, len(addrs))
	for i, addr := range addrs {
		opts[i] = &redis.Options{Addr: addr}
	}
	client, err := redlock.New(opts, &redlock.Options{NodeTimeout: ttl / 2})
	if err != nil {
		return err
	}
	defer client.Close()

	// A lock with keep-alive must outlive shortTTL.
	ctx := context.Background()
	lock, err := client.TryAcquire(ctx, "wall", ttl)
	if err != nil {
		return err
	}
	if err := lock.KeepAlive(redlock.KeepAliveOptions{Every: shortTTL / 3}); err != nil {
		return err
	}
	for start := time.Now(); time.Since(start) < 6*shortTTL/5; time.Sleep(time.Millisecond) {
		if left := lock.Remaining(); lock.Err() != nil || left <= 0 || left > ttl {
			return fmt.Errorf("after %v: %v remaining of %v, %v", time.Since(start), left, ttl, lock.Err())
		}
	}
	if err := lock.Release(ctx); err != nil {
		return err
	}

	// A lock without keep-alive must expire after shortTTL.
	if lock, err = client.Acquire(ctx, "wall", shortTTL); err != nil {
		return err
	}
	for start := time.Now(); lock.Remaining() > 0; {
		if held := time.Since(start); held > shortTTL && lock.Remaining() > 0 {
			return fmt.Errorf("still held after %v of %v", held, shortTTL)
		}
		time.Sleep(time.Millisecond)
	}
	<-lock.Done()
	if err := lock.Release(ctx); !errors.Is(err, redlock.ErrLost) {
		return fmt.Errorf("release after the end: %w", err)
	}
	return nil
}
