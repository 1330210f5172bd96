package redlock

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/node"
)

// maxSetSize limits the distinct names of a set. A node's cleanup queue has room for as many keys.
const maxSetSize = 10_000

// checkName checks both the client and a lock name.
func (c *Client) checkName(name string) error {
	switch {
	case !c.valid():
		return errInvalidClient
	case c.hasCluster && cluster.IsReserved(name, lockkey.CountersName):
		return fmt.Errorf("redlock: %w: name %s is reserved for a queue or a fencing counter on a Cluster", ErrInvalid, quote.Name(name))
	case c.opts.Fencing && name == lockkey.CountersName:
		return fmt.Errorf("redlock: %w: name %q is reserved when Options.Fencing is set", ErrInvalid, name)
	case strings.HasSuffix(name, node.QueueSuffix):
		return fmt.Errorf("redlock: %w: name %s ends in %q, which is reserved for queues", ErrInvalid, quote.Name(name), node.QueueSuffix)
	case name == "" || len(name) > MaxName:
		return fmt.Errorf("redlock: %w: name of %d bytes, want 1 to %d", ErrInvalid, len(name), MaxName)
	default:
		return nil
	}
}

// checkNames checks the client and a list of distinct names.
func (c *Client) checkNames(ctx context.Context, names []string, mode callMode) error {
	if len(names) == 0 || len(names) > maxSetSize {
		return fmt.Errorf("redlock: %w: %d distinct names, want 1 to %d", ErrInvalid, len(names), maxSetSize)
	}
	for _, name := range names {
		if err := c.checkName(name); err != nil {
			return err
		}
		if err := c.checkNotHeld(ctx, name, mode.isTry()); err != nil {
			return err
		}
	}
	return nil
}

// key returns the key of a lock on the nodes.
func (o *Options) key(name string) string { return o.KeyPrefix + name }

// setName stores a copy of name, because requests, errors and the lock outlive the call, after which
// the caller may reuse the name's bytes. The key and the name share one allocation.
func (a *acquisition) setName(name string) {
	a.key = a.opts.key(name)
	if a.opts.KeyPrefix == "" { // concatenation with an empty string does not copy
		a.key = strings.Clone(name)
	}
	a.name = a.key[len(a.opts.KeyPrefix):]
}
