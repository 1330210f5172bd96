package contention

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

// childConfig is the argument of a child process.
type childConfig struct {
	Addrs      []string
	Clients    int
	Goroutines int // per client
}

// ttl is much longer than any hold, so that no lock expires.
const ttl = 30 * time.Second

// Serve registers the clients that [Start] can run in child processes of this program. Call it from
// an init function. In such a child process, Serve does not return.
func Serve(all ...contender.Contender) {
	for i := range all {
		reexec.Register(role(&all[i]), func(argument string) (status int) {
			logging.Disable()
			if err := serve(&all[i], argument); err != nil {
				fmt.Fprintln(os.Stderr, err)
				return 1
			}
			return 0
		})
	}
}

func role(c *contender.Contender) string {
	name := c.Name
	if c.Program != "" {
		name = report.Ours
	}
	return "crowd-of-" + strings.ReplaceAll(name, " ", "-")
}

func serve(c *contender.Contender, argument string) (err error) {
	var config childConfig
	if err := json.Unmarshal([]byte(argument), &config); err != nil {
		return err
	}
	var waiters []contender.Waiter
	for range config.Clients {
		client, err := c.Open(context.Background(), config.Addrs)
		if err != nil {
			return err
		}
		defer client.Close()
		w, ok := client.(contender.Waiter)
		if !ok {
			return errors.New("the client does not support waiting for a lock")
		}
		waiters = append(waiters, slices.Repeat([]contender.Waiter{w}, config.Goroutines)...)
	}
	requests, results := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for turns := []Turn(nil); ; {
		if err := results.Encode(turns); err != nil {
			return err
		}
		var begin, end request
		if err := requests.Decode(&begin); err != nil {
			return ignoreEOF(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		all := make([][]Turn, len(waiters))
		var working sync.WaitGroup
		for i, w := range waiters {
			working.Go(func() { all[i] = runWaiter(ctx, w, i, &begin) })
		}
		err := requests.Decode(&end)
		cancel()
		working.Wait()
		if err != nil {
			return ignoreEOF(err)
		}
		turns = slices.Concat(all...)
	}
}

// ignoreEOF returns nil for io.EOF, which means that the parent has no more requests.
func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// runWaiter acquires, holds and releases the lock repeatedly until ctx is done.
func runWaiter(ctx context.Context, c contender.Waiter, number int, o *request) []Turn {
	var turns []Turn
	for ctx.Err() == nil {
		t := takeTurn(ctx, c, o.Lock, ttl, o.Hold)
		t.Waiter = number
		turns = append(turns, t)
	}
	return turns
}

// takeTurn waits for the lock until ctx is done. If it gets the lock, it holds and releases it.
func takeTurn(ctx context.Context, c contender.Waiter, lock string, ttl, hold time.Duration) Turn {
	t := Turn{Asked: time.Now().UnixNano()}
	l, err := c.Wait(ctx, lock, ttl)
	t.Ended = time.Now().UnixNano()
	t.Failed = err != nil && ctx.Err() == nil
	if err == nil {
		t.hold(ctx, l, hold)
	}
	return t
}

// hold keeps the lock for d and then releases it, even if ctx is done.
func (t *Turn) hold(ctx context.Context, l contender.Lock, d time.Duration) {
	time.Sleep(d)
	t.Released = time.Now().UnixNano()
	t.Failed = l.Release(context.WithoutCancel(ctx)) != nil
}
