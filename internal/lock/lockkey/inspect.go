package lockkey

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
)

// Inspect reads key on all nodes except those in skip, and waits until they have answered or
// timed out. It returns an error if ctx ends or the client starts draining.
func Inspect(ctx context.Context, env *Env, key string, skip nodeset.Mask, timeout time.Duration) (nodeset.Complete, error) {
	r := sendLook(ctx, env, key, skip, timeout)
	if err := r.wait(ctx, env.Nodes.Activity.Draining); err != nil {
		return nil, err
	}
	return nodeset.Complete(r.replies()), nil
}

// ProbeSuspects reads spec's key on the suspects, even if their probes are not due, so that later
// rounds include the nodes that have recovered. It does not wait.
func ProbeSuspects(spec *Spec) {
	suspects, _ := spec.Env.Nodes.Suspects()
	sendLook(spec.Context, spec.Env, spec.Key, ^suspects, spec.NodeTimeout)
}

// ProbeQuorum reads spec's key on all nodes, and waits until a quorum has answered or no longer can.
// If no quorum is responsive then, it returns false and the report of an attempt with those replies.
func ProbeQuorum(ctx context.Context, spec *Spec) (Report, bool) {
	nodes := spec.Env.Nodes
	r := newLook(spec.Context, spec.Env, spec.Key, 0, spec.NodeTimeout)
	// Every reply to a read counts as a no. With this Need, a quorum of such replies ends the round.
	r.state.Goal = roundstate.Check
	r.state.Need = nodes.Spare() + 1
	r.launch()

	if err := r.wait(ctx, nodes.Activity.Draining); err != nil {
		return Report{Err: err}, false
	}
	if _, quorumLeft := nodes.Suspects(); quorumLeft {
		return Report{}, true
	}
	return Report{Set: r.replies(), Rollback: r.replies()}, false
}

func sendLook(ctx context.Context, env *Env, key string, skip nodeset.Mask, timeout time.Duration) *round {
	r := newLook(ctx, env, key, skip, timeout)
	r.launch()
	return r
}

func newLook(ctx context.Context, env *Env, key string, skip nodeset.Mask, timeout time.Duration) *round {
	t := &tracker{}
	t.init(ctx, env, key, "", timeout, 0)
	r := newRound(t, roundstate.Collect, t.command(node.OpLook, 0))
	r.ignore(skip)
	r.state.Nodes &^= skip
	r.state.Required = r.state.Nodes
	return r
}
