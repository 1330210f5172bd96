package cluster

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A detachable server has its own network, which can be disconnected.
type detachable interface {
	cut() error
	join() error
	isCut() (bool, error)
}

// ErrNoNetwork means that the servers have no network of their own to disconnect.
var ErrNoNetwork = fmt.Errorf("%s: %w: the nodes have no network of their own; use %s, which cuts the link at a proxy", plan.Cut, ErrCannot, plan.Partition)

// canCut returns an error if the servers' networks cannot be disconnected.
func (c *proxied) canCut() error {
	if _, ok := c.servers[0].(detachable); !ok {
		return ErrNoNetwork
	}
	return nil
}

// cut disconnects the server's network. To the proxies, its host appears unreachable.
func (c *proxied) cut(s *plan.Step, node int) (end func(), err error) {
	server, ok := c.servers[node-1].(detachable)
	if !ok {
		return nil, c.canCut()
	}
	if err := server.cut(); err != nil {
		return nil, err
	}
	if cut, err := server.isCut(); err == nil && cut {
		c.seen(history.Event{Node: node, Fault: s.Fault}, "it runs and has no network")
	}
	return func() { c.report(server.join()) }, nil
}
