package idlejobs

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// The size of a group. Nodes are Redis masters, and servers are application servers, each with a
// lock client, that contend for the same jobs.
const (
	groupNodes   = 3
	groupServers = 3
)

// A node is a redis-server behind a proxy.
type node struct {
	server *process.Server
	proxy  *proxy.Proxy
}

// A group is a set of nodes and their clients, with the same latency on every connection.
type group struct {
	name    string
	nodes   []node
	clients []*redlock.Client
	config  *tls.Config // nil if the group does not use TLS
}

// newGroup starts nodes and creates clients. In each group, some nodes close idle connections, and
// the proxies of the other nodes drop idle connections silently.
func newGroup(ctx context.Context, number int, secure bool, delay, idle time.Duration, a *process.Authority, o *redlock.Options) (*group, error) {
	g := &group{name: fmt.Sprintf("group %d, %s, %v", number, map[bool]string{false: "clear", true: "TLS"}[secure], 2*delay)}
	if secure {
		g.config = a.Client()
	}
	for i := range groupNodes {
		closes := i == 0 || i == 2 && number%2 == 0
		if err := g.addNode(ctx, a, closes, delay, idle); err != nil {
			return nil, errors.Join(err, g.close())
		}
	}
	for range groupServers {
		var addrs []*redis.Options
		for _, n := range g.nodes {
			addrs = append(addrs, &redis.Options{Addr: n.proxy.Addr(), TLSConfig: g.config})
		}
		c, err := redlock.New(addrs, o)
		if err != nil {
			return nil, errors.Join(err, g.close())
		}
		g.clients = append(g.clients, c)
	}
	return g, nil
}

// addNode starts a node. If the parameter closes is true, Redis closes idle connections. Otherwise
// the proxy drops them silently.
func (g *group) addNode(ctx context.Context, a *process.Authority, closes bool, delay, idle time.Duration) error {
	config := process.Config{AppendOnly: true}
	if closes {
		config.Args = append(config.Args, "--timeout", fmt.Sprint(idle.Seconds()))
	}
	if g.config != nil {
		config.TLS = a
	}
	s, err := process.Start(ctx, config)
	if err != nil {
		return err
	}
	p, err := proxy.Start(cmp.Or(s.SecureAddr(), s.Addr()), 1) // no fault uses the seed
	if err != nil {
		return errors.Join(err, s.Stop())
	}
	if delay > 0 {
		p.Add(proxy.Fault{Kind: proxy.Latency, Min: delay})
	}
	if !closes {
		p.Add(proxy.Fault{Kind: proxy.Forget, Min: idle})
	}
	g.nodes = append(g.nodes, node{s, p})
	return nil
}

func (g *group) close() error {
	var errs []error
	for _, c := range g.clients {
		errs = append(errs, c.Close())
	}
	for _, n := range g.nodes {
		errs = append(errs, n.proxy.Close(), n.server.Stop())
	}
	return errors.Join(errs...)
}
