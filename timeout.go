package redlock

import "github.com/quorumlock/redlock/internal/lease"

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
	waitsLonger := c.timeout.Reply > c.timeout.Node && !c.setsNodeTimeout(call)
	opts, err := c.opts.with(call)
	if err != nil {
		return nil, lease.Timeout{}, err
	}
	// An option that multiplies NodeTimeout leaves zero unchanged, so setsNodeTimeout misses it.
	if waitsLonger && opts.NodeTimeout == c.opts.NodeTimeout {
		return opts, c.timeout, nil
	}
	return opts, opts.timeout(len(c.nodes.Members)), nil
}

// setsNodeTimeout reports whether call assigns a value to NodeTimeout. Call options see the default
// in that field, so their result alone would hide an explicit 50 ms.
func (c *Client) setsNodeTimeout(call []CallOption) bool {
	if len(call) == 0 {
		return false
	}
	unset := c.opts
	unset.NodeTimeout = 0
	return unset.changedBy(call).NodeTimeout != 0
}
