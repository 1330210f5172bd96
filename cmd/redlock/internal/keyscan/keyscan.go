// Package keyscan lists keys on all nodes with SCAN.
package keyscan

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/record"
	"github.com/quorumlock/redlock/internal/redisnode"
)

// Escape returns a glob pattern that matches only s.
func Escape(s string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`).Replace(s)
}

// Names returns the names of the string keys under prefix that match a glob pattern, each with the
// nodes that have it, and each node's error. It includes what a node listed before it failed.
func Names(ctx context.Context, nodes []*redis.Client, prefix, match string) (map[string]nodeset.Mask, []error) {
	var mu sync.Mutex // guards found
	found, errs := map[string]nodeset.Mask{}, make([]error, len(nodes))
	parallel.Each(nodes, func(i int, c *redis.Client) {
		keys := c.ScanType(ctx, 0, Escape(prefix)+match, 1000, "string").Iterator()
		for keys.Next(ctx) {
			mu.Lock()
			found[strings.TrimPrefix(keys.Val(), prefix)] |= nodeset.Bit(i)
			mu.Unlock()
		}
		errs[i] = redisnode.WithoutArguments(keys.Err())
	})
	return found, errs
}

// IncompleteRecords returns, in order, the record names that some but not all nodes listed, and
// each node's error. A lock can have such a name too, so the caller must read the values.
func IncompleteRecords(ctx context.Context, nodes []*redis.Client, prefix string) ([]string, []error) {
	suffix := record.Name("", "")
	found, errs := Names(ctx, nodes, prefix, "*"+suffix+"*")
	maps.DeleteFunc(found, func(name string, on nodeset.Mask) bool {
		return on.Len() == len(nodes) || !strings.Contains(name+":", suffix+":")
	})
	return slices.Sorted(maps.Keys(found)), errs
}
