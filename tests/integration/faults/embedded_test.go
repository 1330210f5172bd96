package faults_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/testbed/pipe"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// A lockstepConn takes one nanosecond for each write. Fake time advances only when all
// goroutines are blocked, so a round is sent to every node before any node replies.
type lockstepConn struct{ *pipe.Conn }

func (c lockstepConn) Write(b []byte) (int, error) {
	time.Sleep(time.Nanosecond)
	return c.Conn.Write(b)
}

// inLockstep makes the dialer of o return a lockstepConn, and returns o.
func inLockstep(o *redis.Options) *redis.Options {
	dial := o.Dialer
	o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return lockstepConn{conn.(*pipe.Conn)}, nil
	}
	return o
}

// resolution is the precision of time limits in fake time. It covers the writes of a lockstepConn.
const resolution = time.Microsecond

// newEmbeddedFleet returns n in-memory servers for use in a synctest bubble.
func newEmbeddedFleet(t *testing.T, n int) *fleet {
	f := newFleet(t, fixture.StartEmbedded(t, n), n)
	f.tolerance = tolerance{scheduling: resolution}
	for _, s := range f.servers {
		s.Embedded.Watch(func(c embedded.Change) {
			if c.Left < 0 {
				t.Errorf("%q left %q without a TTL", c.Command, c.Key)
			}
		})
	}
	return f
}
