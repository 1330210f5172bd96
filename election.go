package redlock

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Lead campaigns in the named election, and runs fn while this caller is the leader. The leader
// is the holder of the named lock, so Lead is [Client.Do] in a loop: if the lock is lost, the
// context of fn is cancelled, and Lead campaigns again once fn has returned. A leader that
// crashes is replaced when its ttl expires. fn can also step down and campaign again, by
// releasing the lock.
//
// Lead resigns and returns when:
//   - fn returns while it is still the leader, and the release reveals no loss. The result is
//     that of Do.
//   - ctx ends or the client shuts down. The error wraps the error of ctx or [ErrClosed], and
//     also the error of fn if that was not caused by the cancellation.
//
// Lead waits through outages, but returns errors that waiting cannot fix. It ignores the client's
// WaitLimit, Attempts, SkipHeld and MinHold, and the result of a fn that has lost the lock.
func (c *Client) Lead(ctx context.Context, name string, ttl time.Duration, fn func(ctx context.Context, lock *Lock) error, call ...CallOption) error {
	if fn == nil {
		return errNilFunc
	}
	call = append([]CallOption{campaign}, call...)
	var failure error // of fn, if it failed while it was told to resign
	for {
		deposed := false
		err := c.Do(ctx, name, ttl, func(term context.Context, lock *Lock) error {
			err := fn(term, lock)
			held := lock.Err() == nil
			deposed = !held || term.Err() != nil
			if held && deposed && !errors.Is(err, term.Err()) && !errors.Is(err, context.Cause(term)) {
				failure = runError(name, err, nil)
			}
			return err
		}, call...)
		switch {
		case deposed, errors.Is(withoutCause(err), ErrLost):
			// If ctx has ended or the client is shutting down, the next Do says so.
		case failure != nil:
			return errors.Join(err, failure)
		default:
			return err
		}
	}
}

// campaign removes the client's options that would end a campaign or delay the next leader.
func campaign(o *Options) { o.WaitLimit, o.Attempts, o.SkipHeld, o.MinHold = 0, 0, false, 0 }

// Leader returns the [Options].Owner of the named election's leader, or "" if there is none.
// A leader that has crashed is reported until its lock expires, and a winner is already reported
// while Options.LossGuard delays it. If data loss leaves the key on fewer than a quorum of nodes,
// there is no leader, although the holder learns that only at its next extension. The result may
// be outdated by the time Leader returns, so a leader must rely on its own context instead.
//
// The errors are those of [Client.Look]. The error also wraps [ErrNoQuorum] if the nodes that
// failed could complete a quorum for some owner.
func (c *Client) Leader(ctx context.Context, name string) (string, error) {
	result, err := c.Look(ctx, name)
	if err != nil {
		return "", err
	}
	return leaderOf(result)
}

// leaderOf returns the result of [Client.Leader] for the given state of the nodes.
func leaderOf(result *LookResult) (string, error) {
	if holder, ok := result.Holder(); ok && !holder.Finished {
		return holder.Owner, nil
	}
	possible := 0
	for _, n := range result.Nodes {
		if !n.Vote.Denies() {
			possible++
		}
	}
	if slices.ContainsFunc(result.Holdings, func(h Holding) bool { return !h.Finished && len(h.Nodes)+possible >= result.Need }) {
		return "", &QuorumError{Op: node.OpLook.String(), Name: result.Name, Need: result.Need, Nodes: result.Nodes, Class: ErrNoQuorum}
	}
	return "", nil
}
