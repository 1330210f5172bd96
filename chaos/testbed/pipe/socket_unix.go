//go:build unix

package pipe

import (
	"errors"
	"sync"
	"syscall"
)

// A program that peeks at a socket asks the kernel. Two real sockets answer for all
// connections: one on which nothing has arrived, and one whose other end is closed.
var sockets = sync.OnceValues(func() (quiet, readable int) {
	pair := func() [2]int {
		fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
		if err != nil {
			panic(err)
		}
		for _, fd := range fds {
			syscall.CloseOnExec(fd)
		}
		return fds
	}
	ended := pair()
	_ = syscall.Close(ended[1])
	return pair()[0], ended[0]
})

// SyscallConn implements [syscall.Conn]. What it returns is for peeking only.
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return socket{c.in}, nil }

type socket struct{ in *stream }

// Control implements [syscall.RawConn].
func (s socket) Control(f func(fd uintptr)) error {
	quiet, readable := sockets()
	if s.in.isQuiet() {
		f(uintptr(quiet))
	} else {
		f(uintptr(readable))
	}
	return nil
}

// Read implements [syscall.RawConn]. It does not wait.
func (s socket) Read(f func(fd uintptr) (done bool)) error {
	return s.Control(func(fd uintptr) { f(fd) })
}

// Write implements [syscall.RawConn].
func (socket) Write(func(fd uintptr) (done bool)) error { return errors.ErrUnsupported }
