// Package redlocktest provides in-memory nodes for testing code that uses locks, without a Redis
// server.
//
// [New] returns a client backed by healthy nodes. [NewHeld] returns a client for which every
// lock is held by another owner, to test the path that skips a job. To test outages, create
// nodes with [Nodes] and a client with [NewClient], then inject faults with [Node.Down],
// [Node.Hang], [Node.Slow], [Node.DropReplies], [Node.DeliverLate], [Node.Forget] or
// [Node.Answer].
//
// The nodes and their faults work in a testing/synctest bubble, where an hour-long outage takes
// no real time.
//
// [Conform] checks that a custom [node.Node] implements the contract of package node.
package redlocktest
