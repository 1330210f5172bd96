// Package embedded is the part of the chaos suite that runs miniredis servers over in-memory
// connections, so that a real client and real Lua scripts can be tested with nothing installed.
// Nodes started in a testing/synctest bubble must be used only in that bubble.
//
// Keys expire by each node's own clock, and a node can be killed, paused and restarted.
// Blocking commands, such as BLPOP, get an error reply.
//
// The implementation is in the root module, whose tests also use it.
package embedded

import "github.com/quorumlock/redlock/internal/embedded"

// A Node is one server. Create nodes with [Start].
type Node = embedded.Node

// A Change describes a key that was set, deleted or given a new TTL.
type Change = embedded.Change

// Start returns n running, empty nodes and a function that stops them and waits for their
// goroutines. It panics unless n is between 1 and 254.
func Start(n int) (nodes []*Node, stop func()) { return embedded.Start(n) }
