//go:build !unix

package redisnode

import "net"

// peeker returns nil, because these systems cannot peek at a socket without reading from it.
func peeker(net.Conn) func() bool { return nil }
