package redlock

import (
	"time"

	"github.com/quorumlock/redlock/internal/lease"
)

// This file finds out whether the user has set Options.NodeTimeout. lease.Timeout decides from that
// how long each command may take.

// timeout returns the timeout for a number of nodes. A NodeTimeout other than zero counts as set by
// the user. o may be nil.
func (o *Options) timeout(nodes int) lease.Timeout {
	if o == nil {
		return lease.NewTimeout(0, nodes)
	}
	return lease.NewTimeout(o.NodeTimeout, nodes)
}

// callOptions returns the options of a call, and how long it waits for a node.
func (c *Client) callOptions(call []CallOption) (*Options, lease.Timeout, error) {
	keepsRule := c.timeout.OneNodeRule() && !c.setsNodeTimeout(call)
	opts, err := c.opts.with(call)
	if err != nil {
		return nil, lease.Timeout{}, err
	}
	// setsNodeTimeout misses an option that changes NodeTimeout only if it is exactly the default.
	if keepsRule && opts.NodeTimeout == c.opts.NodeTimeout {
		return opts, c.timeout, nil
	}
	return opts, opts.timeout(len(c.nodes.Members)), nil
}

// setsNodeTimeout reports whether call assigns a value other than zero to NodeTimeout. An explicit 50 ms
// would look like the default, so the options are applied to a timeout that is a nanosecond longer.
func (c *Client) setsNodeTimeout(call []CallOption) bool {
	if len(call) == 0 {
		return false
	}
	marked := c.opts
	marked.NodeTimeout++
	result := marked.changedBy(call).NodeTimeout
	return result != 0 && result != marked.NodeTimeout
}

// timeout returns the timeout of the call that has acquired l.
func (l *Lock) timeout() lease.Timeout {
	if l.key.OneNodeRule() {
		return l.client.timeout
	}
	return l.opts.timeout(len(l.client.nodes.Members))
}

// latency returns the round-trip time of the first node, which matters only if there is no other.
func (c *Client) latency() time.Duration { return c.nodes.Members[0].Latency() }
