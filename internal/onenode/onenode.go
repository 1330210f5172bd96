// Package onenode has the rule for a client with one node and no explicit NodeTimeout:
//
// A call waits for a reply as long as the lock could still be used, up to [MaxWait]. After a broken
// connection or an error such as LOADING, it tries [Repeats] more times, [Interval] apart.
//
// Other clients need neither, because they go on with their other nodes.
package onenode

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/node"
)

// The values of the rule.
const (
	MaxWait  = 3 * time.Second
	Repeats  = 3
	Interval = 50 * time.Millisecond // from the start of one try to the start of the next
)

type announcement struct{}

// Announce returns a context that tells node.Node.Connect that the client follows the rule. Unlike an
// optional method, a context also reaches a node that the user has wrapped.
func Announce(ctx context.Context) context.Context {
	return context.WithValue(ctx, announcement{}, true)
}

// IsAnnounced reports whether ctx descends from a result of [Announce].
func IsAnnounced(ctx context.Context) bool { return ctx.Value(announcement{}) != nil }

// IsExempt reports whether a client that follows the rule would nevertheless not repeat r, for
// example because the call has set its own timeout. The node must not give up on such a request early.
func IsExempt(r *node.Request) bool {
	to, ok := r.To.(interface{ IsRepeatable() bool })
	return ok && !to.IsRepeatable()
}
