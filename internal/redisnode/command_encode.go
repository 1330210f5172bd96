package redisnode

import (
	"cmp"
	_ "embed" // the scripts
	"strings"

	"github.com/quorumlock/redlock/internal/resp"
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

// scriptOf returns the operation whose script executes c, or 0 if c is a plain SET, which creates a
// key without a fencing token.
func scriptOf(c *node.Command) node.Op {
	switch {
	case c.Op == node.OpRelease && c.Pass:
		return opPass
	case c.Op == node.OpSwap && c.MustExist:
		return opReplace
	case c.Op == node.OpSwap && c.Hold > 0:
		return opAnnounce
	case c.Op != node.OpAcquire && c.Op != node.OpHeal:
		return c.Op
	case c.Fences != "":
		return node.OpAcquire // OpHeal uses the same script
	default:
		return 0
	}
}

func isScript(c *node.Command) bool { return scriptOf(c) != 0 }

// isSupported reports whether c can be encoded as a Redis command.
func isSupported(c *node.Command) bool {
	return c.Op.Known() && (c.Fences != "" || c.Op != node.OpNumber && c.Op != node.OpRaise)
}

// scripts holds the server's hash of each script, or "" if the script is not loaded.
type scripts [scriptCount]string

// appendCommand appends the Redis command for c to b: SET, EVALSHA, or EVAL if hash is
// empty. channel is where the server announces queue grants to this client. queue is the key of
// the lock's queue on a Cluster, or "".
func appendCommand(b []byte, c *node.Command, hash, channel, queue string) []byte {
	cmd, script := resp.NewCommand(b), scriptOf(c)
	switch {
	case script == 0:
		cmd.Add("set", c.Key, c.Value, "nx", "px")
		cmd.AddInt(c.TTL.Milliseconds())
		return cmd.Bytes()
	case hash != "":
		cmd.Add("evalsha", hash)
	default:
		cmd.Add("eval", sources[script])
	}
	switch {
	case c.Op == node.OpRaise:
		cmd.Add("1", c.Fences)
	case c.Fences != "":
		cmd.Add("2", c.Key, c.Fences, c.Value)
	case queue != "" && script != opAnnounce:
		cmd.Add("2", c.Key, queue, c.Value)
	default:
		cmd.Add("1", c.Key, c.Value)
	}
	if c.TTL > 0 {
		cmd.AddInt(c.TTL.Milliseconds())
	}
	switch {
	case c.Op == node.OpMark:
		cmd.Add(c.Mark())
	case c.Op == node.OpSwap:
		cmd.Add(c.Old)
	case c.Op == node.OpQueue && c.First:
		cmd.Add(channel, "1")
	case c.Op == node.OpQueue:
		cmd.Add(channel, "0")
	case script == opPass && c.TTL > 0:
		cmd.Add(channel)
	}
	if c.Fences != "" {
		cmd.AddInt(int64(c.Stripe))
		cmd.AddInt(c.Fence)
	}
	if script == opAnnounce {
		cmd.AddInt(max(c.Hold.Microseconds(), 1))
		cmd.Add(cmp.Or(queue, c.Key+node.QueueSuffix))
	}
	return cmd.Bytes()
}
