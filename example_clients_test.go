package redlock_test

import (
	"context"
	"fmt"
	"log"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// commandNames is a go-redis hook that collects the names of commands.
type commandNames struct {
	mu   sync.Mutex
	seen map[string]bool
}

func (h *commandNames) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		h.mu.Lock()
		h.seen[cmd.Name()] = true
		h.mu.Unlock()
		return next(ctx, cmd)
	}
}

func (*commandNames) DialHook(next redis.DialHook) redis.DialHook { return next }

func (*commandNames) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// The hooks of existing go-redis clients see the lock commands.
func ExampleNewFromClients() {
	servers, stop := embedded.Start(3) // in place of three Redis masters
	defer stop()

	hook := &commandNames{seen: map[string]bool{}}
	var clients []*redis.Client
	for _, server := range servers {
		rdb := redis.NewClient(server.Options()) // or redis.NewFailoverClient
		defer rdb.Close()                        // after the lock client
		rdb.AddHook(hook)                        // or redisotel.InstrumentTracing(rdb)
		clients = append(clients, rdb)
	}

	ctx := context.Background()
	client, err := redlock.NewFromClients(clients, &redlock.Options{NodeTimeout: 30 * time.Second, RetryFor: 90 * time.Second})
	if err != nil {
		log.Print(err)
		return
	}
	fmt.Println(client.Do(ctx, "settle", 10*time.Minute, settle))
	fmt.Println(client.Shutdown(ctx))

	hook.mu.Lock()
	defer hook.mu.Unlock()
	fmt.Println(slices.Sorted(maps.Keys(hook.seen)))
	// Output:
	// <nil>
	// <nil>
	// [evalsha set]
}
