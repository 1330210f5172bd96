package redlock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// A LeftError says which locks were still held when [Client.Shutdown] closed the
// client. They are lost; their keys keep others out until the TTL is over. It wraps
// [ErrLost].
type LeftError struct {
	Names []string // in order
}

func (e *LeftError) Error() string {
	const show = 10
	quoted := make([]string, 0, show)
	for _, name := range e.Names[:min(len(e.Names), show)] {
		quoted = append(quoted, quoteName(name))
	}
	s := fmt.Sprintf("redlock: shutdown: %d locks were held, whose keys run out with their TTL: %s", len(e.Names), strings.Join(quoted, ", "))
	if len(e.Names) > show {
		s += ", ..."
	}
	return s
}

// Unwrap returns [ErrLost].
func (*LeftError) Unwrap() error { return ErrLost }

// Shutdown ends the client in good order. From now on nothing is acquired:
// acquisitions under way are broken off with ErrClosed, and what they sent is
// deleted. The contexts of Do are cancelled. Locks with Options.ReleaseOnShutdown are
// released. Shutdown waits until every Do has released its lock and the deletes are
// answered or given up, or ctx ends; then it closes the client, which ends searches for
// keys that no node has confirmed as deleted.
//
// Locks that were acquired without Do and without ReleaseOnShutdown may still be
// worked under, which only the caller can know: to release them here could let a
// second holder in. They are lost with ErrClosed, their keys run out with their TTL,
// and the error names them: it is, or wraps, a [LeftError]. It also wraps ctx's
// error, if that came first, and what Close returns.
//
// Called with a context that descends from a function of Do, Shutdown would wait for
// its caller: it returns ErrInvalid and does nothing. With another context there it
// waits until ctx ends.
func (c *Client) Shutdown(ctx context.Context) error {
	if !c.valid() {
		return invalidClient()
	}
	if l := c.runOf(ctx); l != nil {
		return fmt.Errorf("redlock: %w: Shutdown under the context of Do's function for %s, which it would wait for", ErrInvalid, quoteName(l.Name()))
	}
	c.fleet.stopAcquiring()
	var releases errgroup.Group
	for _, l := range c.held() {
		if l.claim.opts.ReleaseOnShutdown && !l.isRun() {
			c.fleet.enter()
			releases.Go(func() error {
				defer c.fleet.leave()
				return l.Release(context.WithoutCancel(ctx)) // Trace has the error
			})
		}
	}
	var errs []error
	drained := c.fleet.drain(ctx)
	left := &LeftError{}
	for _, l := range c.held() {
		left.Names = append(left.Names, l.Name())
	}
	if !drained || !c.fleet.drain(ctx) { // a release may have begun in between
		errs = append(errs, fmt.Errorf("redlock: shutdown: %w", ctx.Err()))
	} else if keys := c.fleet.flush(ctx); len(keys) > 0 {
		errs = append(errs, fmt.Errorf("redlock: shutdown: %w confirmed the deletion of %q", ErrNoQuorum, keys))
	}
	if len(left.Names) > 0 {
		slices.Sort(left.Names)
		errs = append(errs, left)
	}
	if err := c.Close(); err != nil {
		errs = append(errs, err)
	}
	if len(errs) == 1 {
		return errs[0]
	}
	return errors.Join(errs...)
}

// held returns the locks that are held.
func (c *Client) held() []*Lock {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]*Lock, 0, len(c.locks))
	for l := range c.locks {
		all = append(all, l)
	}
	return all
}
