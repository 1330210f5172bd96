package port

import (
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
)

// Held reports whether a [Reservation] holds its port on this system.
const Held = true

// Reserve reserves the given port, or a free port if number is zero. The caller must call
// Release.
func Reserve(number int) (*Reservation, error) {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	r := &Reservation{release: sync.OnceFunc(func() { _ = syscall.Close(socket) })}
	if r.number, err = bind(socket, number); err != nil {
		r.Release()
		return nil, fmt.Errorf("port %d: %w", number, err)
	}
	return r, nil
}

func bind(socket, number int) (bound int, err error) {
	reuse := func() error {
		return os.NewSyscallError("setsockopt", syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	}
	if number != 0 { // a chosen port may have old connections in TIME_WAIT
		if err := reuse(); err != nil {
			return 0, err
		}
	}
	if err := syscall.Bind(socket, &syscall.SockaddrInet4{Port: number, Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return 0, os.NewSyscallError("bind", err)
	}
	name, err := syscall.Getsockname(socket)
	if err != nil {
		return 0, os.NewSyscallError("getsockname", err)
	}
	// Setting the option after bind keeps two reservations from getting the same free port.
	return name.(*syscall.SockaddrInet4).Port, reuse()
}

// CloseListener closes l and makes its port refuse connections immediately. Close alone
// leaves the socket listening while a child process that is between fork and exec has a
// copy of the descriptor.
func CloseListener(l net.Listener) error {
	if conn, ok := l.(syscall.Conn); ok {
		if raw, err := conn.SyscallConn(); err == nil {
			// These calls fail only if l is already closed, which Close reports.
			_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) })
		}
	}
	return l.Close()
}
