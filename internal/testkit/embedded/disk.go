package embedded

import (
	"bufio"
	"bytes"
	"strings"

	"github.com/alicebob/miniredis/v2/server"
)

// errDiskFull is a shortened form of the error that Redis returns when it cannot save a snapshot.
const errDiskFull = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk."

// refused lists the lock client's commands that Redis rejects after a disk error, including inside
// scripts. Redis rejects PING as well as writes.
var refused = map[string]bool{"SET": true, "DEL": true, "PEXPIRE": true, "PING": true}

// Fill simulates a full disk: the node rejects writes, as Redis does after a failed snapshot. Reads
// still work, and keys still expire.
func (n *Node) Fill() { n.full.Store(true) }

// Free undoes [Node.Fill].
func (n *Node) Free() { n.full.Store(false) }

// Full reports whether the node refuses to change keys because of [Node.Fill].
func (n *Node) Full() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	var reply bytes.Buffer
	peer := server.NewPeer(bufio.NewWriter(&reply))
	n.redis.Server().Dispatch(peer, []string{"PING"})
	peer.Flush()
	return strings.HasPrefix(reply.String(), "-MISCONF")
}
