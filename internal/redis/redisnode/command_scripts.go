package redisnode

import (
	_ "embed" // the scripts
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/node"
)

//go:embed lua/acquire.lua
var acquireSource string

//go:embed lua/extend.lua
var extendSource string

//go:embed lua/release.lua
var releaseSource string

//go:embed lua/look.lua
var lookSource string

//go:embed lua/mark.lua
var markSource string

//go:embed lua/number.lua
var numberSource string

//go:embed lua/raise.lua
var raiseSource string

//go:embed lua/turns.lua
var turnsSource string

//go:embed lua/pass.lua
var passSource string

//go:embed lua/queue.lua
var queueSource string

//go:embed lua/swap.lua
var swapSource string

//go:embed lua/exists.lua
var existsSource string

//go:embed lua/announce.lua
var announceSource string

// These variants of operations have scripts of their own, which keeps the common scripts short.
const (
	opPass     = node.OpCount + iota // OpRelease with Pass
	opReplace                        // OpSwap with MustExist
	opAnnounce                       // OpSwap with Hold
	scriptCount
)

// sources are the scripts by operation. Each new connection loads the common ones.
var sources = compact([scriptCount]string{
	node.OpAcquire: acquireSource,
	node.OpExtend:  extendSource,
	node.OpRelease: releaseSource,
	node.OpLook:    lookSource,
	node.OpMark:    markSource,
	node.OpNumber:  numberSource,
	node.OpRaise:   raiseSource,
	node.OpQueue:   turnsSource + queueSource,
	node.OpSwap:    swapSource,
	opPass:         turnsSource + passSource,
	opReplace:      existsSource + swapSource,
	opAnnounce:     announceSource + swapSource,
})

// compact removes comment lines and indentation, which would slow down each handshake. It keeps the
// line numbers for the server's error messages.
func compact(all [scriptCount]string) [scriptCount]string {
	for op, source := range all {
		lines := strings.Split(source, "\n")
		for i, line := range lines {
			if lines[i] = strings.TrimSpace(line); strings.HasPrefix(lines[i], "--") {
				lines[i] = ""
			}
		}
		all[op] = strings.Join(lines, "\n")
	}
	return all
}

// loaded returns the operations whose scripts a new connection loads.
func loaded(fencing bool) []node.Op {
	ops := []node.Op{node.OpExtend, node.OpRelease, opPass, node.OpQueue, node.OpSwap}
	if fencing {
		ops = append(ops, node.OpAcquire)
	}
	return ops
}

// scripts holds the server's hash of each script, or "" if the script is not loaded.
type scripts [scriptCount]string

// loadedLocked records the result of SCRIPT LOAD. Without a hash, the connection sends the script
// with EVAL. After a transient error such as LOADING or BUSY, the load is retried once the server
// has served a request. It is not retried if the server forbids or lacks the command.
func (c *conn) loadedLocked(script node.Op, hash string, err error) {
	c.scripts[script] = hash // the server computes the hash, because FIPS 140 mode forbids SHA-1
	if IsReply(err) && !isConfig(err) && !strings.HasPrefix(err.Error(), "ERR") {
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
