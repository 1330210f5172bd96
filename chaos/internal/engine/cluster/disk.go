package cluster

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A fillable server can be made unable to write to its disk.
type fillable interface {
	fill() error
	free() error
	isFull() (bool, error) // reports whether the server rejects writes
}

// errNoDisk means that the backend cannot fill a server's disk.
var errNoDisk = fmt.Errorf("%s: %w: it has no access to the nodes' disks", plan.DiskFull, ErrCannot)

// canFill returns an error if the servers' disks cannot be filled.
func (c *proxied) canFill() error {
	if _, ok := c.servers[0].(fillable); !ok {
		return errNoDisk
	}
	return nil
}

// fill makes the server unable to write to its disk.
func (c *proxied) fill(s *plan.Step, node int) (end func(), err error) {
	server, ok := c.servers[node-1].(fillable)
	if !ok {
		return nil, errNoDisk
	}
	if err := server.fill(); err != nil {
		return nil, err
	}
	if full, err := server.isFull(); err == nil && full {
		c.seen(history.Event{Node: node, Fault: s.Fault}, "it says so")
	}
	return func() { c.report(server.free()) }, nil
}
