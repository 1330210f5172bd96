package workload

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/resp"
)

// Traffic is measured from the servers' point of view. Bytes exclude TCP and TLS overhead.
type Traffic struct{ Received, BytesIn, BytesOut int }

func (t *Traffic) add(more Traffic) {
	*t = Traffic{t.Received + more.Received, t.BytesIn + more.BytesIn, t.BytesOut + more.BytesOut}
}

var (
	// Which loginCommands a client sends depends on the server's URL and version, so the cost model
	// omits them.
	loginCommands = []string{"AUTH", "SELECT", "CLIENT"}
	setupCommands = append([]string{"HELLO", "SCRIPT"}, loginCommands...)
)

// TrackingCommand is the name under which a [Result] counts CLIENT TRACKING, which is no part of a login.
const TrackingCommand = "CLIENT TRACKING"

// A meter counts traffic on the client's side of each connection, which needs no permissions
// and excludes the servers' other clients.
type meter struct {
	mu     sync.Mutex
	result Result // guarded by mu
}

func newMeter() *meter { return &meter{result: Result{Commands: map[string]int{}}} }

func (m *meter) read() Result {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.result
	r.Commands = maps.Clone(r.Commands)
	return r
}

// wrap returns options for one client, whose connections to the server are metered.
func (m *meter) wrap(server *redis.Options, contender bool) *redis.Options {
	metered, dial := *server, server.Dialer
	switch {
	case server.TLSConfig != nil:
		dial = (&tls.Dialer{Config: server.TLSConfig}).DialContext
	case dial == nil:
		dial = new(net.Dialer).DialContext
	}
	var connected atomic.Bool
	metered.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &meteredConn{Conn: conn, meter: m, contender: contender, inSetup: !connected.Swap(true)}, nil
	}
	return &metered
}

type meteredConn struct {
	net.Conn
	meter     *meter
	contender bool
	inSetup   bool   // guarded by meter.mu
	partial   []byte // an incompletely written command; guarded by meter.mu
}

// NetConn returns the underlying socket, which the lock client checks for unread replies.
func (c *meteredConn) NetConn() net.Conn {
	if secure, ok := c.Conn.(*tls.Conn); ok {
		return secure.NetConn()
	}
	return c.Conn
}

func (c *meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.meter.mu.Lock()
	defer c.meter.mu.Unlock()
	c.addLocked(Traffic{BytesOut: n})
	return n, err
}

// Write counts the commands before it sends them, because the reply can end the run before the
// write returns.
func (c *meteredConn) Write(b []byte) (int, error) {
	c.count(b)
	return c.Conn.Write(b)
}

func (c *meteredConn) count(written []byte) {
	c.meter.mu.Lock()
	defer c.meter.mu.Unlock()
	c.partial = append(c.partial, written...)
	for {
		command, size, err := resp.Parse(c.partial)
		if err != nil {
			return
		}
		name := nameOf(command)
		c.meter.result.Commands[name]++
		c.inSetup = c.inSetup && slices.Contains(setupCommands, name)
		c.addLocked(Traffic{Received: 1, BytesIn: size})
		c.partial = c.partial[size:]
	}
}

// nameOf returns the upper-case name of a command, or TrackingCommand.
func nameOf(command resp.Value) string {
	first, size, _ := resp.Parse(command.Data) // cannot fail, because the whole command was parsed
	name := strings.ToUpper(string(first.Data))
	if name != "CLIENT" {
		return name
	}

	if second, _, _ := resp.Parse(command.Data[size:]); strings.EqualFold(string(second.Data), "TRACKING") {
		return TrackingCommand
	}
	return name
}

func (c *meteredConn) addLocked(t Traffic) {
	c.meter.result.add(t)
	if c.inSetup {
		c.meter.result.Setup.add(t)
	} else if c.contender {
		c.meter.result.Contenders.add(t)
	}
}
