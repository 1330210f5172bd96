//go:build unix

package redisnode

import (
	"errors"
	"net"
	"syscall"
)

// peeker returns a function that reports, without blocking, whether c is open and
// has nothing to read. It returns nil if c is not a system socket.
//
// The function uses the file descriptor, so it works beside a blocked Read and after
// the read deadline. It is not safe for concurrent use.
func peeker(c net.Conn) func() bool {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	rc, err := sc.SyscallConn()
	if err != nil {
		return nil
	}
	var buf [1]byte
	var open bool
	peek := func(fd uintptr) {
		_, _, err := syscall.Recvfrom(int(fd), buf[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		open = errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EINTR)
	}
	return func() bool { return rc.Control(peek) == nil && open }
}
