package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
	"github.com/quorumlock/redlock/node"
)

// A server is a Redis-protocol node into which faults can be injected.
type server interface {
	dial(ctx context.Context) (net.Conn, error)
	version() string // the server's kind and version

	// can returns an error if the server does not support the fault.
	can(fault string) error
	kill() error
	start(keep bool) error // restarts after kill; keep preserves the data
	pause() error
	resume() error
	flush() error
	remove(keys []string) error
	flushScripts() error
	jump(by time.Duration) error // steps the clock
	rate(r float64) error        // sets the clock's rate relative to real time

	// These methods verify that a fault took effect.
	isDown() (bool, error)
	isPaused() (bool, error)
	offset() (time.Duration, error) // how far the clock is ahead of real time

	// get returns a key's value and TTL. The TTL is -1 if the key does not expire.
	get(key string) (value string, ttl time.Duration, ok bool, err error)
	close() error
}

// proxied is a cluster of servers, with a fault proxy between every client and
// every server.
type proxied struct {
	Setup
	servers []server
	proxies [][]*proxy.Proxy // indexed by client, then by node
	clocks  *ClientClocks
	busy    []chan struct{} // one semaphore per node, held during a server fault

	versions     []string // of the servers, read before any fault
	removeFaults []func() // see addNetworkFaults
}

// newProxied puts proxies in front of the servers. It closes the servers if it fails.
func newProxied(s Setup, servers []server) (_ Cluster, err error) {
	c := &proxied{Setup: s, servers: servers, clocks: NewClientClocks(s, clock.System())}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	for _, server := range servers {
		c.versions = append(c.versions, server.version())
		c.busy = append(c.busy, make(chan struct{}, 1))
	}
	for i := range s.Plan.Clients {
		c.proxies = append(c.proxies, nil)
		for j, server := range servers {
			p, err := c.startProxy(server, uint64(seeded.Dice(s.Seed).For(uint64(i), uint64(j))))
			if err != nil {
				return nil, err
			}
			c.proxies[i] = append(c.proxies[i], p)
			if d := s.Plan.Network.Delay; d.Max > 0 {
				p.Add(proxy.Fault{Kind: proxy.Latency, Min: d.Min, Max: d.Max})
			}
		}
	}
	c.addNetworkFaults()
	for i, server := range servers {
		if r := s.Plan.NodeRate(i + 1); r != 1 {
			if err := server.rate(r); err != nil {
				return nil, err
			}
		}
	}
	for i := range servers {
		c.measure(i + 1)
		c.RecordStart(i + 1) // the restart guard also applies to new servers
	}
	return c, nil
}

// startProxy starts a proxy in front of the server. In simulated time the proxy is in-memory.
func (c *proxied) startProxy(s server, seed uint64) (*proxy.Proxy, error) {
	if c.Simulated {
		return proxy.New(s.dial, seed), nil
	}
	var config *tls.Config
	if s, ok := s.(secured); ok {
		config = s.secure()
	}
	return proxy.StartTLS(s.dial, config, seed)
}

// Client implements [Cluster].
func (c *proxied) Client(client int) ([]node.Node, clock.Clock) {
	return Connect(c.Contacts(client)), c.clocks.Of(client)
}

// Contacts implements [Reachable].
func (c *proxied) Contacts(client int) (contacts []Contact) {
	for _, i := range c.Plan.MembersOf(client) {
		var contact Contact
		if s, ok := c.servers[i-1].(guarded); ok {
			contact = s.contact()
		}
		contact.Addr = c.proxies[client-1][i-1].Addr()
		contacts = append(contacts, contact)
	}
	return contacts
}

// Connections returns how many connections clients have opened to the node.
func (c *proxied) Connections(node int) (count int) {
	for _, proxies := range c.proxies {
		count += proxies[node-1].Connections().Accepted
	}
	return count
}

// Proxy returns the proxy between a client and a node.
func (c *proxied) Proxy(client, node int) *proxy.Proxy { return c.proxies[client-1][node-1] }

// Read returns a string that the node stores. The TTL is negative if the key does not expire. A node
// that has a server fault is not asked, because it may never answer.
func (c *proxied) Read(node int, key string) (value string, ttl time.Duration, ok bool) {
	if len(c.busy[node-1]) > 0 {
		return "", 0, false
	}
	value, ttl, ok, err := c.servers[node-1].get(key)
	return value, ttl, ok && err == nil
}

// ClientRate implements [Cluster].
func (c *proxied) ClientRate(client int) float64 { return c.clocks.Rate(client) }

// Inspect implements [Cluster]. It also measures each server's clock again, so that the checks can
// detect a clock that moved without a fault.
func (c *proxied) Inspect(_ context.Context, names []string) (found []history.Event) {
	for i, server := range c.servers {
		c.measure(i + 1)
		for _, name := range names {
			value, ttl, ok, err := server.get(c.Plan.KeyPrefix + name)
			if err != nil || !ok {
				continue
			}
			until := time.Duration(0)
			if ttl >= 0 {
				until = c.Log.Now() + ttl
			}
			e := history.OfKey(history.Found, i+1, name, value, until)
			c.Log.Add(e)
			found = append(found, e)
		}
	}
	return found
}

// Close implements [Cluster].
func (c *proxied) Close() error {
	var errs []error
	for i := range c.proxies {
		for _, p := range c.proxies[i] {
			errs = append(errs, p.Close())
		}
	}
	return errors.Join(errors.Join(errs...), closeAll(c.servers))
}

func closeAll(servers []server) error {
	var errs []error
	for _, server := range servers {
		errs = append(errs, server.close())
	}
	return errors.Join(errs...)
}
