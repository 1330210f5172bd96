package redisnode

import (
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/resp"
	"github.com/quorumlock/redlock/node"
)

// loadedLocked records the result of SCRIPT LOAD. Without a hash, the connection sends the script
// with EVAL. After a transient error such as LOADING or BUSY, the load is retried once the server
// has served a request. It is not retried if the server forbids or lacks the command.
func (c *conn) loadedLocked(script node.Op, hash string, err error) {
	c.scripts[script] = hash // the server computes the hash, because FIPS 140 mode forbids SHA-1
	if isReply(err) && !isConfig(err) && !strings.HasPrefix(err.Error(), "ERR") {
		c.unloaded = append(c.unloaded, script)
	}
}

// appendLoadsLocked appends SCRIPT LOAD for the scripts that failed to load with a transient error.
func (c *conn) appendLoadsLocked(batch []byte, now time.Time) []byte {
	for _, script := range c.unloaded {
		c.launchLocked(call{kind: loadCall, script: script, timeout: c.sender.ownTimeout()}, now)
		batch = resp.AppendCommand(batch, "script", "load", sources[script])
	}
	c.unloaded, c.mayLoad = nil, false
	return batch
}
