package redisnode

import (
	"cmp"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/node"
)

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
