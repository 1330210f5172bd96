package redisnode_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
)

const (
	nodeTimeout    = 50 * time.Millisecond
	connectTimeout = 5 * time.Second
	pingAfter      = 5 * time.Second        // a sixth of TCPKeepAlive
	maxSilence     = 500 * time.Millisecond // after a timeout, until the connection is replaced
	ttl            = time.Hour
)

func TestMain(m *testing.M) {
	logging.Disable() // go-redis logs every broken subscription
	m.Run()
}

// A fixture is the real transport connected to one embedded server.
type fixture struct {
	node.Node
	server *embedded.Node
	dials  atomic.Int64
}

// newFixture starts a server and returns a node that has not connected yet.
func newFixture(t *testing.T, configure ...func(*redis.Options)) *fixture {
	servers, stop := embedded.Start(1)
	t.Cleanup(stop)
	f := &fixture{server: servers[0]}
	opt := f.server.Options()
	opt.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
		f.dials.Add(1)
		return f.server.Dial(ctx)
	}
	for _, change := range configure {
		change(opt)
	}
	f.Node = newNode(t, opt)
	return f
}

func newNode(t *testing.T, opt *redis.Options) node.Node {
	n := redisnode.New(opt, redisnode.Settings{
		NodeTimeout: nodeTimeout, ConnectTimeout: connectTimeout, TCPKeepAlive: 6 * pingAfter, Fencing: true,
	})
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	return n
}

// withConnectedNode runs test in fake time. The bubble also detects leaked goroutines.
func withConnectedNode(t *testing.T, test func(t *testing.T, f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		require.NoError(t, f.Connect(t.Context()))
		test(t, f)
	})
}

// Hang and Resume enable the conformance rules for an unresponsive server.
func (f *fixture) Hang()   { f.server.Hang() }
func (f *fixture) Resume() { f.server.Resume() }

// bePatient configures the node as a client does that has no other node and no NodeTimeout.
func (f *fixture) bePatient() { redisnode.SetPatient([]node.Node{f.Node}, true) }

func (f *fixture) send(c node.Command) <-chan node.Answer { return f.sendWithin(nodeTimeout, c) }

func (f *fixture) sendWithin(timeout time.Duration, c node.Command) <-chan node.Answer {
	answer := make(chan node.Answer, 1)
	f.Send(node.NewRequest(&c, timeout, func(a node.Answer) { answer <- a }))
	return answer
}

func (f *fixture) acquire(key, value string) <-chan node.Answer {
	return f.send(node.Command{Op: node.OpAcquire, Key: key, Value: value, TTL: ttl})
}

func (f *fixture) release(key, value string) <-chan node.Answer {
	return f.send(node.Command{Op: node.OpRelease, Key: key, Value: value})
}

func acquisition(key string) *node.Command {
	return &node.Command{Op: node.OpAcquire, Key: key, Value: "ours", TTL: ttl}
}

// requireTimeout waits for a timeout with the given vote, which must come after wait.
func requireTimeout(t *testing.T, want node.Vote, wait time.Duration, answer <-chan node.Answer) {
	t.Helper()
	start := time.Now()
	require.ErrorIs(t, requireVote(t, want, answer).Err, node.ErrTimeout)
	require.Equal(t, wait, time.Since(start))
}

// requireVote waits for an answer with the given vote and returns it.
func requireVote(t *testing.T, want node.Vote, answer <-chan node.Answer) node.Answer {
	t.Helper()
	a := <-answer
	require.Equal(t, want, a.Vote, "error: %v", a.Err)
	return a
}
