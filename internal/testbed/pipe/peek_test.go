//go:build unix

package pipe_test

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/pipe"
)

func TestAPeekSeesWhetherThereIsSomethingToRead(t *testing.T) {
	client, server := pipe.New("server")
	require.True(t, isQuiet(t, client))
	write(t, server, "x")
	require.False(t, isQuiet(t, client))
	_, err := client.Read(make([]byte, 1))
	require.NoError(t, err)
	require.True(t, isQuiet(t, client))
	require.NoError(t, server.Close())
	require.False(t, isQuiet(t, client))
}

// isQuiet reports whether a read would block. It uses MSG_PEEK, as Redis clients do.
func isQuiet(t *testing.T, c net.Conn) (quiet bool) {
	raw, err := c.(syscall.Conn).SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Control(func(fd uintptr) {
		_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		quiet = errors.Is(err, syscall.EAGAIN)
	}))
	return quiet
}
