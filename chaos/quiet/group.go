package quiet

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
)

// Nodes are Redis masters; servers are programs that try to run the same jobs.
const (
	groupNodes   = 3
	groupServers = 3
)

// A node is a redis-server behind a proxy.
type node struct {
	server *process.Server
	proxy  *proxy.Proxy
}

// A group has nodes and the servers that use them, all at the same distance.
type group struct {
	name    string
	nodes   []node
	clients []*redlock.Client
	config  *tls.Config // nil: plain text
}

// newGroup starts nodes and creates clients. In each group some servers close idle connections, and
// some proxies forget them.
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

// addNode starts a node whose server closes idle connections, or whose proxy forgets
// them.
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
	p, err := proxy.Start(cmp.Or(s.SecureAddr(), s.Addr()), 1) // the faults are not random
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
