//go:build unix

package redisnode_test

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

// A peekableConn lets the real peek system call work in fake time, which stands still
// while a goroutine reads from a socket. The data goes through a pipe, and Control
// offers a descriptor that has input whenever the pipe does.
type peekableConn struct {
	*stubConn
	empty, readable int
}

func (c peekableConn) SyscallConn() (syscall.RawConn, error) { return rawConn{conn: c}, nil }

type rawConn struct {
	syscall.RawConn
	conn peekableConn
}

func (r rawConn) Control(f func(fd uintptr)) error {
	fd := r.conn.empty
	if r.conn.unread.Load() > 0 {
		fd = r.conn.readable
	}
	f(uintptr(fd))
	return nil
}

func peekable(t *testing.T) func(*stubConn) net.Conn {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, errors.Join(syscall.Close(fds[0]), syscall.Close(fds[1]))) })
	_, err = syscall.Write(fds[0], []byte{0})
	require.NoError(t, err)
	return func(c *stubConn) net.Conn { return peekableConn{c, fds[0], fds[1]} }
}

func TestTimeoutsWorkOnAPeekableConnection(t *testing.T) {
	config := stubConfig{wrap: peekable(t)}
	withStub(t, config, testLateReply)
	withStub(t, config, testBlockedReader)
}

// A busy runtime can fire the read deadline before it has polled the socket.
func TestReplyInTheKernelCountsAlthoughTheReadTimedOut(t *testing.T) {
	withStub(t, stubConfig{wrap: peekable(t)}, func(t *testing.T, s *stub, p *peer) {
		answer := s.acquire("job", "ours")
		p.expect(t, "set")
		p.client.unread.Add(int64(len(replyOK)))
		time.Sleep(2 * nodeTimeout)
		p.replies <- replyOK
		requireVote(t, node.VoteYes, answer)
	})
}

func TestIdleConnectionWithUnreadInputIsPingedFirst(t *testing.T) {
	withStub(t, stubConfig{wrap: peekable(t)}, func(t *testing.T, s *stub, p *peer) {
		p.client.unread.Add(1) // stands for an EOF that the reader has not seen yet
		answer := s.acquire("job", "ours")
		p.expect(t, "ping")
		require.NoError(t, p.Close())
		(<-s.peers).reply(replyOK)
		requireVote(t, node.VoteYes, answer)
	})
}
