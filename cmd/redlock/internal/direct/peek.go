package direct

import (
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// peekScript returns the start of the value and the PTTL of each key. It prefers GETRANGE, because GET
// blocks the server while it copies a large value. It uses GET if the ACL denies GETRANGE, as that of the
// lock user does, and on Redis 6, which lacks acl_check_cmd. The lock user normally has no access to an
// application's keys.
const peekScript = `local mayRange = redis.acl_check_cmd and redis.acl_check_cmd('GETRANGE', KEYS[1], '0', '255')
local found = {}
for i, key in ipairs(KEYS) do
	local value
	if mayRange then value = redis.pcall('GETRANGE', key, 0, 255) else value = redis.pcall('GET', key) end
	if type(value) == 'table' and not string.find(value.err, 'WRONGTYPE') then return value end
	found[2*i-1] = type(value) == 'string' and string.sub(value, 1, 256) or ''
	found[2*i] = redis.call('PTTL', key)
end
return found`

// keysPerScript is small, because a script blocks the server while it runs.
const keysPerScript = 100

// Peek reads many names in one or two round trips, and returns the servers' replies for each name. A
// reply has the TTL and the first 256 bytes of the value, which is empty unless the key is a string.
func (s Servers) Peek(ctx context.Context, prefix string, names []string) []nodeset.Complete {
	keys := make([]string, len(names))
	replies := make([]nodeset.Complete, len(names))
	for k, name := range names {
		keys[k] = prefix + name
		replies[k] = make(nodeset.Complete, len(s))
	}

	parallel.Each(s, func(i int, server *Server) {
		found := server.peek(ctx, keys, keysPerScript)
		// A server refuses the whole script if the ACL denies one key, or if the keys are in several slots.
		if slices.ContainsFunc(found, func(r nodeset.Reply) bool { return redisnode.IsReply(r.Err) }) {
			found = server.peek(ctx, keys, 1)
		}
		for k, reply := range found {
			replies[k][i] = reply
		}
	})
	return replies
}

// peek returns one reply for each key. It sends one pipeline of scripts, each for batchSize keys.
func (n *Node) peek(ctx context.Context, keys []string, batchSize int) []nodeset.Reply {
	pipe := n.Pipeline()
	var scripts []*redis.Cmd
	for batch := range slices.Chunk(keys, batchSize) {
		scripts = append(scripts, pipe.Eval(ctx, peekScript, batch))
	}
	_, _ = pipe.Exec(ctx) // each command has its own error

	replies := make([]nodeset.Reply, len(keys))
	for k := range keys {
		replies[k] = peeked(scripts[k/batchSize], k%batchSize)
	}
	return replies
}

// peeked returns the reply of peekScript for the key with the given index.
func peeked(script *redis.Cmd, index int) nodeset.Reply {
	found, err := script.Slice()
	if err != nil || len(found) < 2*(index+1) {
		return nodeset.Reply{Vote: node.VoteError, Err: err}
	}

	const absent = -2 // the PTTL of a missing key
	value, _ := found[2*index].(string)
	ttl, _ := found[2*index+1].(int64)
	if ttl == absent {
		return nodeset.Reply{Vote: node.VoteAbsent}
	}
	return nodeset.Reply{
		Vote:  node.VoteForeign,
		Found: token.Found{Value: token.Value(value), Known: true},
		Left:  time.Duration(ttl) * time.Millisecond,
	}
}
