package upgrade

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// A client controls a process of testdata/client.
type client struct {
	*process.Child
	t       *testing.T
	owner   string
	stdin   io.Writer
	stdout  *os.File
	replies *bufio.Reader
}

type clientOptions struct {
	owner   string
	fencing bool
}

func (c *cluster) startClient(v version, opts clientOptions) *client {
	t := c.t
	t.Helper()
	cmd := exec.Command(v.client, append([]string{opts.owner, strconv.FormatBool(opts.fencing)}, c.urls...)...)
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, childStdout, err := os.Pipe()
	require.NoError(t, err)
	defer childStdout.Close()
	t.Cleanup(func() { assert.NoError(t, stdout.Close()) })
	cmd.Stdout, cmd.Stderr = childStdout, os.Stderr
	child, err := process.StartChild(cmd)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, child.Kill()) })
	return &client{Child: child, t: t, owner: opts.owner, stdin: stdin, stdout: stdout, replies: bufio.NewReader(stdout)}
}

func (c *client) send(command string) {
	c.t.Helper()
	_, err := fmt.Fprintln(c.stdin, command)
	require.NoError(c.t, err)
}

func (c *client) receive() string {
	c.t.Helper()
	require.NoError(c.t, c.stdout.SetReadDeadline(time.Now().Add(hangTimeout)))
	line, err := c.replies.ReadString('\n')
	require.NoError(c.t, err, "waiting for a reply from %s", c.owner)
	reply, err := strconv.Unquote(strings.TrimSpace(line))
	require.NoError(c.t, err, line)
	return reply
}

func (c *client) call(command string) string {
	c.t.Helper()
	c.send(command)
	return c.receive()
}

// must runs a command, and fails the test if the command fails.
func (c *client) must(command string) {
	c.t.Helper()
	require.Equal(c.t, "ok", c.call(command), "%s: %s", c.owner, command)
}

// fence returns the fencing token of the client's latest lock.
func (c *client) fence() int64 {
	c.t.Helper()
	token, err := strconv.ParseInt(c.call("fence"), 10, 64)
	require.NoError(c.t, err)
	return token
}
