package redisnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/node"
)

// The Dialer of a go-redis failover client asks a Sentinel for the master and connects to it.
// A node reconnects if the old master is down, silent or demoted. But the old master can also
// keep accepting writes: for several seconds after a manual failover, and for as long as it
// is cut off from the Sentinels. go-redis does not expose the Sentinels' announcements, so
// a node that is in use calls the Dialer periodically and compares the addresses.

// masterCheckInterval is the minimum time between two checks of the master's address.
const masterCheckInterval = time.Second

// maxLookup outlasts the 45 s that go-redis's defaults need to replace a hung Sentinel.
const maxLookup = time.Minute

var errMasterMoved = errors.New("the Sentinels name another master")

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

// interruptible returns a dialer that returns as soon as its context ends. With TLS, the Dialer
// of a failover client ignores the context, and by default waits for a hung master forever.
func interruptible(dial dialFunc) dialFunc {
	type dialed struct {
		conn net.Conn
		err  error
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		results := make(chan dialed)
		go func() {
			conn, err := dial(ctx, network, addr)
			select {
			case results <- dialed{conn, err}:
			case <-ctx.Done():
				if err == nil {
					_ = conn.Close()
				}
			}
		}()
		select {
		case result := <-results:
			return result.conn, result.err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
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

// masterOf returns the address of the server behind a dialed connection, or "" if the node
// does not use Sentinel.
func (s *sender) masterOf(dialed net.Conn) string {
	if !IsSentinel(s.options) {
		return ""
	}
	return fmt.Sprint(dialed.RemoteAddr())
}

// startMasterCheckLocked starts checkMaster if it is due.
func (c *conn) startMasterCheckLocked(now time.Time) {
	if c.master != "" && !c.checking && now.Sub(c.checked) >= masterCheckInterval {
		c.checking = true
		go c.checkMaster()
	}
}

// checkMaster replaces the connections that do not lead to the current master. If the Sentinels
// or the new master cannot be reached, the connections stay.
func (c *conn) checkMaster() {
	s := c.sender
	ctx, cancel := context.WithTimeout(c.ctx, s.settings.ConnectTimeout)
	defer cancel()
	master := c.master
	switch dialed, err := s.options.Dialer(ctx, s.options.Network, s.options.Addr); {
	case err == nil:
		master = s.masterOf(dialed)
		_ = dialed.Close()
		s.turns.follow(master)
	case errors.Is(err, node.ErrConfig): // there is no single master any more; see masterDialer
		master = ""
	}
	var results []result
	s.mu.Lock()
	c.checking, c.checked = false, time.Now()
	if master != c.master {
		results = c.retireLocked(errMasterMoved)
	}
	s.mu.Unlock()
	s.deliver(results)
}

// follow closes the listener unless it is connected to the address master. The new master would
// skip waiters that have no subscription on it.
func (t *turns) follow(master string) {
	t.mu.Lock()
	listener := t.listener
	t.mu.Unlock()
	if listener != nil && listener.master != master {
		t.closeListener(listener, errMasterMoved)
	}
}
