package redlock

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/lease"
	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/node"
)

// pingPrefix and a random token form the name of the key that Ping sets.
const pingPrefix = "redlock:ping:"

// Ping reports whether a quorum of nodes can vote now. Use it as a readiness check.
//
// Ping connects if necessary, and asks the nodes to vote on a key of its own, which expires
// after about a second. It returns as soon as a quorum has agreed. A node that is read-only,
// out of memory or within Options.RestartGuard does not count. The replies update
// [Client.Health], but [Trace] reports no acquisition. Ping succeeds with a bare quorum, although
// Options.LossGuard then delays every acquisition.
//
// If too many nodes hang, Ping waits up to Options.ConnectTimeout for connections. Give ctx a
// deadline to get an answer sooner.
//
// The error wraps [ErrNoQuorum], [ErrClosed], or the error and cause of ctx.
func (c *Client) Ping(ctx context.Context) error {
	if !c.valid() {
		return errInvalidClient
	}
	err := c.ping(ctx)
	if failure := new(QuorumError); errors.As(err, &failure) {
		failure.Op = "ping"
	}
	return err
}

func (c *Client) ping(ctx context.Context) error {
	connectWait, err := c.connectFor(ctx, node.OpAcquire, "")
	if err != nil {
		return err
	}
	// The key must outlast the rounds that fencing and the restart guard can add. It needs no
	// rollback, because no other call uses its name.
	ttl := time.Second + 4*c.opts.NodeTimeout.Truncate(time.Millisecond)
	untraced := lockkey.Hooks{Passed: c.keys.Hooks.Passed, Occupied: c.keys.Hooks.Occupied}
	votes := lockkey.New(&lockkey.Spec{
		Env:     &lockkey.Env{Nodes: c.nodes, Counters: c.keys.Counters, Hooks: untraced},
		Context: ctx, Key: c.opts.key(pingPrefix + token.New("").Token()), Owner: c.opts.Owner,
		Terms: lease.Terms{TTL: ttl}, NodeTimeout: c.opts.NodeTimeout,
	}).Set(ctx)
	switch {
	case votes.Err != nil:
		return c.interruptedError(ctx, node.OpAcquire, "", votes.Err)
	case !votes.Won:
		return c.noQuorumError(node.OpAcquire, "", votes.Replies(), connectWait)
	default:
		return nil
	}
}
