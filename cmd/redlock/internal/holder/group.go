package holder

import (
	"context"
	"sync"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/node"
)

// A group sends raw commands to every node. A lock client cannot be used for that, because it
// changes only its own locks.
type group struct {
	nodes   []node.Node
	timeout time.Duration   // the timeout of each request
	client  *redlock.Client // uses the same nodes, to access records and attempts
}

// newGroup connects to the nodes. An unreachable node causes no error here; its requests fail.
func newGroup(ctx context.Context, s *masters.Settings) (*group, error) {
	nodes, err := s.Open(false)
	if err != nil {
		return nil, err
	}
	g := &group{nodes: nodes, timeout: s.Timeout().Reply}
	opts := &redlock.Options{KeyPrefix: s.Prefix, NodeTimeout: s.NodeTimeout, ConnectTimeout: s.ConnectTimeout()}
	if g.client, err = redlock.NewFrom(nodes, opts); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.ConnectTimeout())
	defer cancel()
	parallel.Each(g.nodes, func(_ int, n node.Node) { _ = n.Connect(ctx) })
	return g, nil
}

func (g *group) close() { _ = g.client.Close() } // no request is in flight

func (g *group) quorum() int { return len(g.nodes)/2 + 1 }

// only returns a group that has only n.
func (g *group) only(n node.Node) *group { return &group{nodes: []node.Node{n}, timeout: g.timeout} }

// A reply is one node's answer, with the times at which the request was sent and answered.
type reply struct {
	node.Answer
	node           string
	sent, received time.Time
}

// ask sends c to all nodes and returns their answers in order.
func (g *group) ask(c *node.Command) []reply {
	replies := make([]reply, len(g.nodes))
	var all sync.WaitGroup
	all.Add(len(g.nodes))
	for i, n := range g.nodes {
		sent := time.Now()
		n.Send(node.NewRequest(c, g.timeout, func(a node.Answer) {
			replies[i] = reply{a, n.String(), sent, time.Now()}
			all.Done()
		}))
	}
	all.Wait()
	return replies
}

// askWithRetries is like ask, but resends c up to twice to the nodes that failed.
func (g *group) askWithRetries(c *node.Command) []reply {
	replies := g.ask(c)
	parallel.Each(g.nodes, func(i int, n node.Node) {
		for retries := 2; retries > 0 && replies[i].Vote.Failed(); retries-- {
			replies[i] = g.only(n).ask(c)[0]
		}
	})
	return replies
}

// count returns how many nodes have answered with the vote.
func count(replies []reply, v node.Vote) (n int) {
	for _, r := range replies {
		if r.Vote == v {
			n++
		}
	}
	return n
}

// requireQuorum returns an error if fewer than a quorum of nodes replied without an error.
func (g *group) requireQuorum(op, name string, replies []reply) error {
	failed := &redlock.QuorumError{Op: op, Name: name, Need: g.quorum(), Class: redlock.ErrNoQuorum}
	answered := 0
	for _, r := range replies {
		if r.Vote.Replied() && r.Vote != node.VoteError {
			answered++
		}
		failed.Nodes = append(failed.Nodes, redlock.NodeResult{
			Node: r.node, Vote: r.Vote, Err: r.Err, Elapsed: r.received.Sub(r.sent),
		})
	}
	if answered >= failed.Need {
		return nil
	}
	return failed
}
