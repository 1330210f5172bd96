package redlock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/internal/quote"
)

// A LeftError lists the locks that were still held when [Client.Shutdown] closed the client.
// They are lost, and their keys block other clients until they expire.
type LeftError struct {
	Names []string // sorted
}

func (e *LeftError) Error() string {
	return fmt.Sprintf("redlock: shutdown: locks were still held, and remain until they expire: %s", listNames(e.Names))
}

// Unwrap returns [ErrLost].
func (*LeftError) Unwrap() error { return ErrLost }

// listNames quotes the first ten names.
func listNames(names []string) string {
	const limit = 10
	var quoted []string
	for _, name := range names[:min(len(names), limit)] {
		quoted = append(quoted, quote.Name(name))
	}
	if len(names) > limit {
		quoted = append(quoted, "...")
	}
	return strings.Join(quoted, ", ")
}

// Shutdown closes the client gracefully. It interrupts acquisitions, cancels the functions
// of [Client.Do], and releases locks that have [Options].ReleaseOnShutdown. It then waits for
// those functions and for all pending deletes, reconnecting if necessary, until ctx ends.
// With [NewFromClients], it also waits up to a second for running go-redis hooks.
//
// A nil result means that no key of this client blocks a lock, unless the lock was detached.
// Only a minority of failed nodes, which get one more second, may still have keys. Otherwise
// the error wraps:
//   - a [LeftError], if other locks are still held. Shutdown does not release them, because
//     their work may still be running.
//   - [ErrNoQuorum], if too few nodes confirmed a delete within ConnectTimeout.
//   - the error of ctx, if ctx ended first, or the error of [Client.Close].
//
// If ctx descends from the context of a function of Do, Shutdown would wait for its own
// caller. It returns [ErrInvalid] and does nothing.
func (c *Client) Shutdown(ctx context.Context) error {
	if !c.valid() {
		return errInvalidClient
	}
	if l := c.enclosingDo(ctx); l != nil {
		return fmt.Errorf("redlock: %w: Shutdown under the context of Do's function for %s, which it would wait for", ErrInvalid, quote.Name(l.Name()))
	}
	activity := &c.nodes.Activity
	activity.Drain()
	for _, l := range c.held() {
		if l.opts.ReleaseOnShutdown && l.delivered {
			activity.Enter()
			go func() {
				defer activity.Leave()
				_ = l.Release(context.WithoutCancel(ctx)) // flush reports the keys that remain
			}()
		}
	}

	// A lock enters the activity before it leaves held, if it has keys to delete. The second
	// wait, in flush, therefore covers every lock that this list misses.
	_ = activity.Wait(ctx)
	held := c.held()
	flushErr := c.flush(ctx)
	c.awaitHooks(ctx)
	errs := []error{flushErr, leftError(held), c.Close()}
	if errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(errs) == 1 {
		return errs[0]
	}
	return errors.Join(errs...)
}

// flush waits for the operations in progress, and then deletes the keys that they have left.
func (c *Client) flush(ctx context.Context) error {
	if err := c.nodes.Activity.Wait(ctx); err != nil {
		return fmt.Errorf("redlock: shutdown: %w", err)
	}
	blocked := c.nodes.Flush(ctx)
	if len(blocked) == 0 {
		return nil
	}
	err := fmt.Errorf("redlock: shutdown: %w confirmed the deletion of %s", ErrNoQuorum, listNames(blocked))
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", err, ctx.Err())
	}
	return err
}

func leftError(held []*Lock) error {
	if len(held) == 0 {
		return nil
	}
	left := &LeftError{}
	for _, l := range held {
		left.Names = append(left.Names, l.Name())
	}
	slices.Sort(left.Names)
	return left
}

// Close closes the client immediately. Waiting calls return [ErrClosed], and held locks are
// lost. Keys that have not been deleted remain until they expire; see [Client.Shutdown].
// All goroutines of the client exit within NodeTimeout plus a second, unless a Dialer or a
// credentials provider ignores its context.
//
// Close returns the first error from closing a node, or ErrClosed if it was called before.
func (c *Client) Close() error {
	if !c.valid() {
		return errInvalidClient
	}
	c.mu.Lock()
	wasClosed := c.nodes.Activity.IsClosed()
	c.nodes.Activity.Close()
	c.mu.Unlock()
	if wasClosed {
		return fmt.Errorf("redlock: close: %w", ErrClosed)
	}
	for _, l := range c.held() {
		_ = l.loseToClose()
	}
	if err := c.nodes.Close(); err != nil {
		return fmt.Errorf("redlock: close: %w", err)
	}
	return nil
}
