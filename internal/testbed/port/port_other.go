//go:build !linux

package port

import "net"

// Held reports whether a [Reservation] holds its port on this system.
const Held = false

// Reserve checks that the given port is free, or finds a free port if number is zero.
func Reserve(number int) (*Reservation, error) {
	l, err := net.Listen("tcp", address(number))
	if err != nil {
		return nil, err
	}
	return &Reservation{number: l.Addr().(*net.TCPAddr).Port, release: func() {}}, l.Close()
}

// CloseListener closes l.
func CloseListener(l net.Listener) error { return l.Close() }
