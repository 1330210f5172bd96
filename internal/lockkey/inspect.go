package lockkey

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/roundstate"
	"github.com/quorumlock/redlock/node"
)

// Inspect reads key on all nodes except those in skip, and waits until they have answered or
// timed out. It returns an error if ctx ends or the client starts draining.
func Inspect(ctx context.Context, env *Env, key string, skip nodeset.Mask, timeout time.Duration) (nodeset.Complete, error) {
	t := &tracker{}
	t.init(ctx, env, key, "", timeout, 0)
	r := newRound(t, roundstate.Collect, t.command(node.OpLook, 0))
	r.ignore(skip)
	r.state.Nodes &^= skip
	r.state.Required = r.state.Nodes
	r.launch()
	if err := r.wait(ctx, env.Nodes.Activity.Draining); err != nil {
		return nil, err
	}
	return nodeset.Complete(r.replies()), nil
}
