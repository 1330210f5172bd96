//go:build go1.25

package embedded

import (
	"bufio"
	"bytes"
	"strings"

	"github.com/alicebob/miniredis/v2/server"
)

// errDiskFull is what Redis says, shortened.
const errDiskFull = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk."

// refused are the commands that a server refuses which cannot write to its disk, of those that
// clients of a lock send, also from scripts. Redis refuses PING as well.
var refused = map[string]bool{"SET": true, "DEL": true, "PEXPIRE": true, "PING": true}

// Fill makes the node refuse to change keys, as Redis does after it could not write a snapshot to
// its disk. What only reads is answered, and keys expire.
func (n *Node) Fill() { n.full.Store(true) }

// Free ends [Node.Fill].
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
