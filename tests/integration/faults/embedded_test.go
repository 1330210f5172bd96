package faults_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/chaos/testbed/embedded"
	"github.com/quorumlock/redlock/chaos/testbed/pipe"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
)

// A lockstepConn takes one nanosecond for each write. Fake time advances only when all
// goroutines are blocked, so a round is sent to every node before any node replies.
type lockstepConn struct{ *pipe.Conn }

func (c lockstepConn) Write(b []byte) (int, error) {
	time.Sleep(time.Nanosecond)
	return c.Conn.Write(b)
}

// resolution is the precision of time limits in fake time. It covers the writes of a lockstepConn.
const resolution = time.Microsecond

// newEmbeddedFleet returns n in-memory servers for use in a synctest bubble.
func newEmbeddedFleet(t *testing.T, n int) *fleet {
	nodes, stop := embedded.Start(n)
	t.Cleanup(stop)
	var servers []*server
	for _, node := range nodes {
		servers = append(servers, newEmbeddedServer(t, node))
	}
	f := newFleet(t, servers, n)
	f.tolerance = tolerance{scheduling: resolution}
	return f
}

func newEmbeddedServer(t *testing.T, node *embedded.Node) *server {
	node.Watch(func(c embedded.Change) {
		if c.Left < 0 {
			t.Errorf("%q left %q without a TTL", c.Command, c.Key)
		}
	})
	// A bare embedded connection cannot be peeked at, so the client would spend time
	// checking it. A proxy's connection behaves like a socket.
	startProxy := func(_ *testing.T, seed uint64) (*proxy.Proxy, *redis.Options) {
		p, o := proxy.New(node.Dial, seed), node.Options()
		o.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := p.Dial(ctx)
			if err != nil {
				return nil, err
			}
			return lockstepConn{conn.(*pipe.Conn)}, nil
		}
		return p, o
	}
	faultless, options := startProxy(t, 0)
	t.Cleanup(func() { _ = faultless.Close() }) // only a proxy with a port can fail
	s := &server{
		options:    func() *redis.Options { o := *options; return &o },
		startProxy: startProxy,
		look: func(key string) (entry, error) {
			value, _ := node.Get(key)
			ttl, _ := node.PTTL(key)
			return entry{value, ttl}, nil
		},
	}
	s.connect(t)
	return s
}
