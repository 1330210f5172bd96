package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A nodeSet is the set of nodes that store the lock.
type nodeSet struct {
	urls  []string            // Redis masters from the -nodes flag
	nodes []*redlocktest.Node // in-memory nodes, if urls is empty
	wait  time.Duration       // how long a server retries while no quorum is reachable
}

const inMemoryNodes = 5

// newNodeSet returns the masters at the comma-separated URLs, or in-memory nodes if urls is
// empty.
func newNodeSet(urls string, wait time.Duration) *nodeSet {
	if urls != "" {
		return &nodeSet{urls: strings.Split(urls, ","), wait: wait}
	}
	return &nodeSet{nodes: redlocktest.Nodes(inMemoryNodes), wait: wait}
}

func (f *nodeSet) String() string {
	if f.nodes == nil {
		return fmt.Sprintf("%d Redis nodes", len(f.urls))
	}
	return fmt.Sprintf("%d in-memory nodes", len(f.nodes))
}

// connect returns a new client. Each server has its own client, as separate processes would.
func (f *nodeSet) connect(opts *redlock.Options) (*redlock.Client, error) {
	if f.nodes == nil {
		return redlock.Open(f.urls, opts)
	}
	var nodes []node.Node
	for _, n := range f.nodes {
		nodes = append(nodes, n.Conn())
	}
	return redlock.NewFrom(nodes, opts)
}
