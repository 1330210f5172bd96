package redlocktest_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestNodeConforms(t *testing.T) {
	t.Parallel()
	redlocktest.ConformSynctest(t, func(t *testing.T) node.Node {
		n := redlocktest.NewNode("node-1", nil)
		t.Cleanup(func() { n.Close() })
		return n
	})
}

func TestConnectionsToASlowNodeConform(t *testing.T) {
	t.Parallel()
	for _, latency := range []time.Duration{time.Millisecond, 60 * time.Millisecond, 200 * time.Millisecond} {
		t.Run(latency.String(), func(t *testing.T) {
			redlocktest.ConformSynctest(t, func(t *testing.T) node.Node {
				server := redlocktest.NewNode("node-1", nil)
				server.Slow(latency)
				conn := server.Conn()
				t.Cleanup(func() { conn.Close() })
				return connection{conn, server}
			})
		})
	}
}

// A connection lets Conform hang and resume its server.
type connection struct {
	node.Node
	server *redlocktest.Node
}

func (c connection) Hang()   { c.server.Hang() }
func (c connection) Resume() { c.server.Resume() }

func TestNodeFuncConforms(t *testing.T) {
	t.Parallel()
	redlocktest.ConformSynctest(t, func(t *testing.T) node.Node {
		n := newStoreNode(new(store))
		t.Cleanup(func() { n.Close() })
		return n
	})
}

// A storeNode has Hang and Resume methods, so that Conform also runs its rules for a hung node.
type storeNode struct {
	node.Node

	mu     sync.Mutex
	silent chan struct{} // closed when the hang ends; guarded by mu
}

func newStoreNode(s *store) *storeNode {
	n := &storeNode{silent: make(chan struct{})}
	close(n.silent)
	n.Node = node.Func("store", func(ctx context.Context, c *node.Command) node.Answer {
		n.mu.Lock()
		silent := n.silent
		n.mu.Unlock()
		select {
		case <-silent:
			return s.do(ctx, c)
		case <-ctx.Done():
			return node.Answer{Vote: node.VoteUnknown, Err: context.Cause(ctx)}
		}
	})
	return n
}

func (n *storeNode) Hang() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.silent = make(chan struct{})
}

func (n *storeNode) Resume() {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.silent)
}
