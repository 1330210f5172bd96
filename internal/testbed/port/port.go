// Package port reserves TCP ports of 127.0.0.1 for servers that stop and start listening, so that
// concurrent tests never take each other's addresses.
package port

import (
	"net"
	"strconv"
)

// A Reservation is a port that this process has bound but does not listen on. The kernel
// does not hand it out as a free port or as the local end of a connection, and refuses
// connections to it. A server can still listen on it, because both sockets have
// SO_REUSEADDR. Use [Reserve].
//
// Only Linux holds the port. On other systems it is merely free when Reserve returns.
type Reservation struct {
	number  int
	release func()
}

// Number returns the port number.
func (r *Reservation) Number() int { return r.number }

// Addr returns host:port.
func (r *Reservation) Addr() string { return address(r.number) }

// Release ends the reservation. Calling it again does nothing.
func (r *Reservation) Release() { r.release() }

func address(number int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(number)) }
