package redisnode

import (
	"context"
	"errors"
	"net"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// The Dialer of a go-redis failover client asks a Sentinel for the master and connects to it.
// sentinel_failover.go uses it to notice a failover.

// maxLookup outlasts the 45 s that go-redis's defaults need to replace a hung Sentinel.
const maxLookup = time.Minute

// A dialFunc is the type of redis.Options.Dialer.
type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// sentinelAddr is the address that go-redis gives every failover client.
const sentinelAddr = "FailoverClient"

// IsSentinel reports whether opt comes from redis.NewFailoverClient, or from [ClusterClientAddress]
// for a Sentinel group.
func IsSentinel(opt *redis.Options) bool { return opt.Addr == sentinelAddr && opt.Dialer != nil }

// SameSentinel reports whether a and b come from one failover client. It also recognizes copies
// of the client's options, because they share the closure in Dialer.
func SameSentinel(a, b *redis.Options) bool {
	// Two Values of a func type are equal only if they hold the same closure. Value.Pointer
	// would compare the code, which all failover clients share.
	return IsSentinel(a) && IsSentinel(b) && reflect.ValueOf(a.Dialer) == reflect.ValueOf(b.Dialer)
}

// interruptible returns a dialer that returns soon after its context ends. With TLS, the Dialer
// of a failover client ignores the context, and by default waits for a hung master forever.
func interruptible(dial dialFunc) dialFunc {
	type dialed struct {
		conn net.Conn
		err  error
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		results := make(chan dialed)
		abandoned := make(chan struct{})
		defer close(abandoned)
		go func() {
			conn, err := dial(ctx, network, addr)
			select {
			case results <- dialed{conn, err}:
			case <-abandoned:
				if err == nil {
					_ = conn.Close()
				}
			}
		}()

		select {
		case result := <-results:
			return result.conn, result.err
		case <-ctx.Done():
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) { // the dial's own error names what timed out
			select {
			case result := <-results:
				return result.conn, result.err
			case <-time.After(dialErrorGrace):
			}
		}
		return nil, ctx.Err()
	}
}

// persistent returns a dialer that lets one dial at a time run for up to maxLookup or until the
// node is closed, whatever its context. go-redis turns to another Sentinel only after its own
// timeouts and retries are exhausted, and keeps a dead Sentinel if the context ends first.
func persistent(closeCtx context.Context, dial dialFunc) dialFunc {
	var running atomic.Bool
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if running.Swap(true) {
			return dial(ctx, network, addr)
		}
		defer running.Store(false)
		ctx, cancel := context.WithTimeout(closeCtx, maxLookup)
		defer cancel()
		return dial(ctx, network, addr)
	}
}
