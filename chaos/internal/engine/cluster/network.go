package cluster

import (
	"slices"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// A NetworkHealer is a [Cluster] that can suspend the random faults of its plan's network.
type NetworkHealer interface {
	// HealNetwork stops message loss, duplication and late delivery until resume is called.
	// The base latency is unchanged. Calls must not overlap.
	HealNetwork() (resume func())
}

// HealNetwork implements [NetworkHealer].
func (c *proxied) HealNetwork() (resume func()) {
	for _, remove := range c.removeFaults {
		remove()
	}
	c.removeFaults = nil
	return c.addNetworkFaults
}

// addNetworkFaults adds the random faults of the plan's network to every proxy.
func (c *proxied) addNetworkFaults() {
	n := &c.Plan.Network
	for _, f := range []proxy.Fault{
		{Kind: proxy.DropRequest, Probability: n.DropRequest},
		{Kind: proxy.DropReply, Probability: n.DropReply},
		{Kind: proxy.Duplicate, Probability: n.Duplicate, Min: n.Late.Min, Max: n.Late.Max},
		{Kind: proxy.LateDeliver, Probability: n.Delayed, Min: n.Late.Min, Max: n.Late.Max},
	} {
		if f.Probability == 0 {
			continue
		}
		for _, p := range slices.Concat(c.proxies...) {
			c.removeFaults = append(c.removeFaults, p.Add(f))
		}
	}
}
