//go:build unix

package redisnode

import (
	"errors"
	"net"
	"syscall"
)

// nonblockingWriter returns a function that writes as many bytes as fit in the socket buffer, and
// returns their number, which is 0 after an error. The function makes one system call on a
// descriptor that package net has made non-blocking, so it never waits for the server. It must not
// run concurrently with another write.
//
// nonblockingWriter returns nil unless c is a plain socket. TLS or a custom Dialer's wrapper must
// see every byte, and their Write methods can block.
func nonblockingWriter(c net.Conn) func([]byte) int {
	var plain syscall.Conn
	switch c := c.(type) {
	case *net.TCPConn:
		plain = c
	case *net.UnixConn:
		plain = c
	default:
		return nil
	}
	rc, err := plain.SyscallConn()
	if err != nil {
		return nil
	}
	return func(b []byte) int {
		var n int
		// The caller passes the rest to Write, which reports any error.
		_ = rc.Control(func(fd uintptr) { n, _ = syscall.Write(int(fd), b) })
		return max(n, 0)
	}
}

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
