// Package nodeset tracks the nodes of one client: their health, their connections, and the
// keys that the client may have left on them. It knows nothing about acquiring locks.
//
// No mutex in this package is held while a hook runs or a request is sent.
//
// # Suspect nodes
//
// A node whose last command timed out is suspect until it replies again. It receives deletes
// for keys that it may have, and otherwise one probe at a time, with backoff of up to 1 s.
// A round still asks a suspect if the quorum depends on its vote, or if the other nodes are
// slow to decide. A node that fails immediately, such as by refusing connections, is down
// instead, and is always asked.
//
// # Cleanup
//
// A SET that timed out may still arrive, so a delete that finds no key proves nothing. A
// cleanup task repeats the delete, with backoff and a rate limit per node, until:
//
//   - the delete removes the key, or finds no key after the late reply to the SET;
//   - one TTL has passed since the node began to reply again, or two TTLs in total; or
//   - the client is closed, or the task is the oldest of too many for that node.
//
// A waiter's queue entry does not expire with the TTL, so its delete is repeated until the queue
// node executes it. The time limits start only then.
package nodeset
