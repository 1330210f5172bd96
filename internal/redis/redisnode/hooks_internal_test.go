package redisnode

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/node"
)

// A processWrapper is a redis.Hook that has only a ProcessHook.
type processWrapper func(next redis.ProcessHook) redis.ProcessHook

func (processWrapper) DialHook(redis.DialHook) redis.DialHook { return nil }

func (processWrapper) ProcessPipelineHook(redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return nil
}

func (w processWrapper) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return w(next) }

func TestObserverStopsOnlyIfNoHookReceivesCommands(t *testing.T) {
	for name, tc := range map[string]struct {
		hook     processWrapper
		observed bool
	}{
		"no hook":      {},
		"returns next": {hook: func(next redis.ProcessHook) redis.ProcessHook { return next }},
		"calls next": {observed: true, hook: func(next redis.ProcessHook) redis.ProcessHook {
			return func(ctx context.Context, cmd redis.Cmder) error { return next(ctx, cmd) }
		}},
		"calls next in a goroutine": {observed: true, hook: func(next redis.ProcessHook) redis.ProcessHook {
			return func(ctx context.Context, cmd redis.Cmder) error {
				done := make(chan error)
				go func() { done <- next(ctx, cmd) }()
				return <-done
			}
		}},
		"never calls next": {observed: true, hook: func(redis.ProcessHook) redis.ProcessHook {
			return func(context.Context, redis.Cmder) error { return nil }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:0"}) // never dialed
			defer client.Close()
			if tc.hook != nil {
				client.AddHook(tc.hook)
			}
			o := newObserver(context.Background(), client)
			r := &node.Request{Command: &node.Command{Op: node.OpRelease, Key: "job"}}
			for i, want := range []bool{true, tc.observed, tc.observed} {
				seen := o.start(r, appendCommand(nil, r.Command, "hash", "", ""))
				assert.Equal(t, want, seen != nil, "command %d", i)
				seen.fail(node.ErrTimeout)
				o.wait(context.Background())
			}
		})
	}
}
