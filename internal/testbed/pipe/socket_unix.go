//go:build unix

package pipe

import (
	"errors"
	"sync"
	"syscall"
)

// sockets returns two real sockets that stand in for every Conn, because peeking needs a file
// descriptor. The first is never readable. The second is always readable, as its peer is closed.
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

// SyscallConn implements [syscall.Conn]. The result supports only peeking.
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
