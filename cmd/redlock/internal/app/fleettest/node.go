//go:build unix

package fleettest

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A Node is an embedded node that listens on a Unix socket. Unlike a port, the socket cannot be
// taken over by another test after the node has stopped.
type Node struct {
	*embedded.Node

	t        *testing.T
	listener *net.UnixListener
	client   *redis.Client  // sends the commands of Do
	serving  sync.WaitGroup // counts the goroutines of the listener and its connections
}

func serve(t *testing.T, backend *embedded.Node, socket string) *Node {
	t.Helper()
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: socket})
	require.NoError(t, err)
	listener.SetUnlinkOnClose(false) // a stopped node then refuses connections, like a closed port

	options := backend.Options()
	options.ReadTimeout = timeout
	n := &Node{Node: backend, t: t, listener: listener, client: redis.NewClient(options)}
	n.serving.Go(n.accept)
	t.Cleanup(func() {
		_ = n.client.Close()
		n.Stop()
	})
	return n
}

func (n *Node) accept() {
	for {
		client, err := n.listener.Accept()
		if err != nil {
			return
		}
		n.serving.Go(func() { n.forward(client) })
	}
}

// forward copies bytes in both directions, until the client or the node closes its connection.
func (n *Node) forward(client net.Conn) {
	defer client.Close()
	backend, err := n.Dial(context.Background())
	if err != nil {
		return // the node is down
	}
	n.serving.Go(func() {
		defer backend.Close()
		_, _ = io.Copy(backend, client)
	})
	_, _ = io.Copy(client, backend)
}

// Addr returns the path of the socket, which is the node's name in the command's output.
func (n *Node) Addr() string { return n.listener.Addr().String() }

// Stop closes the node's connections, and refuses new connections for the rest of the test.
func (n *Node) Stop() {
	_ = n.listener.Close() // fails only if the node has already stopped
	n.Down()
	n.serving.Wait()
}

// Do sends a Redis command that must succeed, and returns the reply.
func (n *Node) Do(command ...any) any {
	n.t.Helper()
	reply, err := n.client.Do(n.t.Context(), command...).Result()
	require.NoError(n.t, err, "%q", command)
	return reply
}

// Set stores a string for an hour.
func (n *Node) Set(key, value string) {
	n.t.Helper()
	n.Do("SET", key, value, "EX", 3600)
}
