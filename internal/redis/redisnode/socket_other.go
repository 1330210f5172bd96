//go:build !unix

package redisnode

import "net"

// nonblockingWriter returns nil, because a write to a socket can block on these systems.
func nonblockingWriter(net.Conn) func([]byte) int { return nil }

// peeker returns nil, because these systems cannot peek at a socket without reading from it.
func peeker(net.Conn) func() bool { return nil }
