package redlock

import (
	"context"
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/wait"
)

// withGrace returns the context that limits the wait for a command that is sent even if ctx has ended.
// With the long timeout of an only node, it ends grace after ctx. Otherwise the node timeout is the
// limit.
func withGrace(ctx context.Context, timeout lease.Timeout, grace time.Duration) (context.Context, context.CancelFunc) {
	switch {
	case ctx.Done() == nil:
		return ctx, func() {}
	case !timeout.IsLong():
		return context.WithoutCancel(ctx), func() {}
	}
	c := &graceContext{Context: context.WithoutCancel(ctx), parent: ctx, grace: grace}
	return c, c.stop
}

// A graceContext ends some time after its parent. Watching the parent is expensive, and most calls finish
// before it ends. The watch therefore starts at the first call of Done or Err. If the parent has ended
// by then, the grace counts from that call.
type graceContext struct {
	context.Context // has the parent's values, and no deadline

	parent context.Context
	grace  time.Duration

	once     sync.Once
	extended context.Context
	cancel   func() // ends the watch
}

func (c *graceContext) Done() <-chan struct{} { return c.use().Done() }
func (c *graceContext) Err() error            { return c.use().Err() }

func (c *graceContext) use() context.Context {
	c.once.Do(c.watch)
	return c.extended
}

func (c *graceContext) watch() {
	extended, cancel := context.WithCancel(c.Context)
	stop := context.AfterFunc(c.parent, func() {
		_ = wait.For(extended, c.grace)
		cancel()
	})
	c.extended, c.cancel = extended, func() {
		stop()
		cancel()
	}
}

// stop ends the watch, or keeps it from starting.
func (c *graceContext) stop() {
	c.once.Do(func() { c.extended, c.cancel = c.parent, func() {} })
	c.cancel()
}
