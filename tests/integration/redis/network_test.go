package redis_test

import (
	"context"
	"net"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/pipe"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// dialerOf returns the dialer of o, or a plain dialer without TLS if o has none.
func dialerOf(o *redis.Options) func(ctx context.Context, network, addr string) (net.Conn, error) {
	if o.Dialer != nil {
		return o.Dialer
	}
	return (&net.Dialer{}).DialContext
}

// endpoint returns options for a server that passes every connection to handle and
// then closes it. In fake time the connections are in memory.
func (l layer) endpoint(t *testing.T, handle func(c net.Conn)) *redis.Options {
	t.Helper()
	if !l.fake {
		return &redis.Options{Addr: accepting(t, handle)}
	}
	return dialing(t, func(_ context.Context, _, addr string) (net.Conn, error) {
		client, server := pipe.New(addr)
		go func() {
			defer server.Close()
			handle(server)
		}()
		return client, nil
	})
}

// accepting starts a TCP server that passes each connection to handle and then closes it.
func accepting(t *testing.T, handle func(c net.Conn)) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	serve(t, l, handle)
	return l.Addr().String()
}

// serve handles connections until the test ends or stop is called.
func serve(t *testing.T, l net.Listener, handle func(c net.Conn)) (stop func()) {
	t.Helper()
	var mu sync.Mutex
	open := map[net.Conn]bool{} // nil once the server has stopped
	var all sync.WaitGroup
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			mu.Lock()
			stopped := open == nil
			if !stopped {
				open[c] = true
			}
			mu.Unlock()
			all.Go(func() {
				if !stopped {
					handle(c)
				}
				c.Close()
				mu.Lock()
				delete(open, c)
				mu.Unlock()
			})
		}
	})
	stop = sync.OnceFunc(func() {
		l.Close()
		mu.Lock()
		for c := range open {
			c.Close()
		}
		open = nil
		mu.Unlock()
		all.Wait()
	})
	t.Cleanup(stop)
	return stop
}

// relay listens on addr and forwards each connection to another address, until stop is called.
func relay(t *testing.T, addr, to string) (stop func()) {
	t.Helper()
	return serve(t, listen(t, addr), func(c net.Conn) { lead(c, &redis.Options{Addr: to}) })
}

// listen listens on addr, retrying until the address is free. A subprocess that another test has
// forked keeps a copy of a closed socket until it calls exec.
func listen(t *testing.T, addr string) (l net.Listener) {
	t.Helper()
	eventually(t, bound, "the address is free", func() bool {
		var err error
		l, err = net.Listen("tcp", addr)
		return err == nil
	})
	return l
}

// lead forwards c to the given server until either side closes.
func lead(c net.Conn, to *redis.Options) {
	if server, err := dialerOf(to)(context.Background(), "tcp", to.Addr); err == nil {
		fixture.Splice(c, server)
	}
}
