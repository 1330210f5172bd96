//go:build unix

// Package fleettest runs the command against embedded nodes, so that its tests need neither a Redis
// server nor a child process. The command dials URLs, so each node listens on a Unix socket.
package fleettest

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// timeout is generous, because it only guards against hangs.
const timeout = time.Minute

// A Fleet is the nodes of one test. Its methods fail the test on an unexpected result.
type Fleet struct {
	Nodes  []*Node
	Prefix string // the key prefix of later commands and jobs

	t *testing.T
}

// Start returns n empty nodes, which stop when the test ends.
func Start(t *testing.T, n int) *Fleet {
	t.Helper()
	// t.TempDir contains the test's name, which can exceed the length limit of a socket's path.
	directory, err := os.MkdirTemp("", "redlock")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(directory) })

	backends, stop := embedded.Start(n)
	t.Cleanup(stop)
	f := &Fleet{t: t}
	for i, backend := range backends {
		socket := filepath.Join(directory, "node"+strconv.Itoa(i))
		f.Nodes = append(f.Nodes, serve(t, backend, socket))
	}
	return f
}

// Output is what a command has printed. It lacks the log, which the command writes to os.Stderr.
type Output struct {
	Stdout, Stderr string
}

// Run runs redlock on the nodes, and checks its exit status. The arguments are the words of line,
// which starts with the name of a command, followed by args.
func (f *Fleet) Run(want int, line string, args ...string) Output {
	f.t.Helper()
	words := append(strings.Fields(line), args...)
	connection := []string{
		"-nodes", strings.Join(f.urls(), ","),
		"-prefix", f.Prefix,
		"-node-timeout", timeout.String(),
	}
	status, stdout, stderr := apptest.Run(slices.Insert(slices.Clone(words), 1, connection...)...)
	require.Equal(f.t, want, status, "redlock %q printed:\n%s%s", words, stdout, stderr)
	return Output{Stdout: stdout, Stderr: stderr}
}

// Values returns the string that each node stores under key, or "" for a node without the key.
func (f *Fleet) Values(key string) []string {
	values := make([]string, len(f.Nodes))
	for i, n := range f.Nodes {
		values[i], _ = n.Get(key)
	}
	return values
}

func (f *Fleet) urls() []string {
	var urls []string
	for _, n := range f.Nodes {
		urls = append(urls, "unix://"+n.Addr())
	}
	return urls
}

// open returns a lock client, which is closed when the test ends.
func (f *Fleet) open(owner string) *redlock.Client {
	f.t.Helper()
	client, err := redlock.Open(f.urls(), &redlock.Options{Owner: owner, KeyPrefix: f.Prefix, NodeTimeout: timeout})
	require.NoError(f.t, err)
	f.t.Cleanup(func() { _ = client.Close() })
	return client
}
