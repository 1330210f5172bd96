package direct

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/internal/jobs/record"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// Escape returns a glob pattern that matches only s.
func Escape(s string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`).Replace(s)
}

// Names returns the names of the string keys under prefix that match a glob pattern, each with the
// nodes that have it, and each node's error. It includes what a node listed before it failed.
func Names(ctx context.Context, nodes []*Node, prefix, match string) (map[string]nodeset.Mask, []error) {
	found, keys, errs := map[string]nodeset.Mask{}, make([][]string, len(nodes)), make([]error, len(nodes))
	parallel.Each(nodes, func(i int, c *Node) {
		keys[i], errs[i] = c.ScanAll(ctx, Escape(prefix)+match, "string")
	})
	for i := range nodes {
		for _, key := range keys[i] {
			found[strings.TrimPrefix(key, prefix)] |= nodeset.Bit(i)
		}
	}
	return found, errs
}

// IncompleteRecords returns the sorted names of records and attempts that some but not all nodes
// listed, and each node's error. With allAttempts, it also includes the attempts that all nodes
// listed, because their copies may be outdated. A lock can have such a name too, so the caller must
// read the values.
func IncompleteRecords(ctx context.Context, nodes []*Node, prefix string, allAttempts bool) ([]string, []error) {
	found, errs := Names(ctx, nodes, prefix, "*#*")
	maps.DeleteFunc(found, func(name string, on nodeset.Mask) bool {
		job, id := record.Split(name)
		if allAttempts && name == record.AttemptName(job, id) {
			return false
		}
		return on.Len() == len(nodes) || !record.IsName(name)
	})
	return slices.Sorted(maps.Keys(found)), errs
}

// Get reads key on each node that is not nil. Unlike a lock client, it runs no script, so it needs
// only the permission to read. The replies have no TTLs.
func Get(ctx context.Context, nodes []*Node, key string) nodeset.Complete {
	replies := make(nodeset.Complete, len(nodes))
	parallel.Each(nodes, func(i int, c *Node) {
		if c != nil {
			replies[i] = c.reply(key, c.Get(ctx, key))
		}
	})
	return replies
}

// GetAll is like [Get] for each of the names under prefix, in one round trip.
func GetAll(ctx context.Context, nodes []*Node, prefix string, names []string) []nodeset.Complete {
	byName := make([]nodeset.Complete, len(names))
	for j := range byName {
		byName[j] = make(nodeset.Complete, len(nodes))
	}

	parallel.Each(nodes, func(i int, c *Node) {
		if c == nil {
			return
		}
		pipe := c.Pipeline()
		gets := make([]*redis.StringCmd, len(names))
		for j, name := range names {
			gets[j] = pipe.Get(ctx, prefix+name)
		}
		_, _ = pipe.Exec(ctx) // each command has its own error

		for j, name := range names {
			byName[j][i] = c.reply(prefix+name, gets[j])
		}
	})
	return byName
}

// reply converts the result of a GET of key.
func (n *Node) reply(key string, get *redis.StringCmd) nodeset.Reply {
	switch value, err := get.Result(); {
	case errors.Is(err, redis.Nil):
		return nodeset.Reply{Vote: node.VoteAbsent}
	case err != nil:
		return nodeset.Reply{Vote: node.VoteError, Err: n.withShard(key, redisnode.WithoutArguments(err))}
	default:
		return nodeset.Reply{Vote: node.VoteForeign, Found: token.Found{Value: token.Value(value), Known: true}, Left: -1}
	}
}
