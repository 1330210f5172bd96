package tests

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// farClient returns client number i, which has a different latency to each node, so that no two
// messages of a round arrive at the same time.
func farClient(t *testing.T, nodes []*redlocktest.Node, i int) *redlock.Client {
	ways := make([]node.Node, len(nodes))
	for j, n := range nodes {
		delay := time.Duration((i*7+j*13)%11+1)*37*time.Microsecond + time.Duration(i*len(nodes)+j)
		ways[j] = far{n.Conn(), delay}
	}
	client, err := redlock.NewFrom(ways, &redlock.Options{Owner: fmt.Sprint("server-", i)})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// A refusing node answers the operation n.op with n.err, if that is set. It executes all other
// requests.
type refusing struct {
	node.Node
	op  node.Op
	mu  sync.Mutex
	err error
}

func (n *refusing) say(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.err = err
}

func (n *refusing) Send(r *node.Request) {
	n.mu.Lock()
	err := n.err
	n.mu.Unlock()
	if err == nil || r.Op != n.op {
		n.Node.Send(r)
	} else if r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteError, Err: err})
	}
}

var errNoPerm = node.ConfigError(errors.New("NOPERM this user has no permissions to run the 'set' command"))

// A yes node answers every request with VoteYes and stores nothing.
type yes struct{ name string }

func (n yes) String() string              { return n.name }
func (yes) Connect(context.Context) error { return nil }
func (yes) Ready() bool                   { return true }
func (yes) Close() error                  { return nil }
func (yes) Send(r *node.Request) {
	if r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteYes})
	}
}

func yesClient(tb testing.TB, n int, opts *redlock.Options) *redlock.Client {
	var nodes []node.Node
	for i := range n {
		nodes = append(nodes, yes{fmt.Sprint("yes-", i)})
	}
	client, err := redlock.NewFrom(nodes, opts)
	require.NoError(tb, err)
	tb.Cleanup(func() { client.Close() })
	require.NoError(tb, client.Connect(ctx))
	return client
}

// A far node delivers each request after a delay. The request can be withdrawn until then.
type far struct {
	node.Node
	delay time.Duration
}

func (f far) Send(r *node.Request) {
	time.AfterFunc(f.delay, func() { f.Node.Send(r) })
}

// A manual node passes its requests to the test, which may answer them long after their timeout.
type manual struct{ requests chan *node.Request }

func (manual) String() string                { return "manual" }
func (manual) Connect(context.Context) error { return nil }
func (manual) Ready() bool                   { return true }
func (manual) Close() error                  { return nil }
func (m manual) Send(r *node.Request) {
	if r.Begin() {
		m.requests <- r
	}
}
