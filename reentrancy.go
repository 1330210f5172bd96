package redlock

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorumlock/redlock/internal/quote"
)

// Locks are not reentrant. The context of a lock records that lock, so that the client can refuse a
// call that would wait for its own caller.

// A scope lists the locks from whose contexts a context descends, innermost first.
type scope struct {
	locks []*Lock // one lock, or the locks of a set
	outer *scope
}

type scopeKey struct{}

func scopeOf(ctx context.Context) *scope {
	s, _ := ctx.Value(scopeKey{}).(*scope)
	return s
}

func withLocks(ctx context.Context, locks []*Lock) context.Context {
	return context.WithValue(ctx, scopeKey{}, &scope{locks: locks, outer: scopeOf(ctx)})
}

// isTry reports whether the call is TryAcquire or one of its variants. A scheduled job is not, even
// if it does not wait: for a job, ErrHeld means that another host runs it.
func (m callMode) isTry() bool { return !m.wait && !m.job }

// checkNotHeld returns an error if ctx descends from the context of the named lock. For a Try call,
// which cannot deadlock, the error also wraps ErrHeld, as it would under any other context.
func (c *Client) checkNotHeld(ctx context.Context, name string, isTry bool) error {
	for s := scopeOf(ctx); s != nil; s = s.outer {
		if l := findLock(s.locks, name); l != nil && l.client == c && l.Err() == nil {
			err := fmt.Errorf("redlock: %w: acquire %s under that lock's own context: locks are not reentrant", ErrInvalid, quote.Name(name))
			if isTry {
				return &ownLockError{err, &QuorumError{Op: opAcquire, Name: strings.Clone(name), Need: c.nodes.Quorum, Class: ErrHeld}}
			}
			return err
		}
	}
	return nil
}

// An ownLockError is the error of a Try call under the context of the same lock. It also wraps a
// QuorumError, as every ErrHeld does, but omits that error's message, which blames another owner.
type ownLockError struct {
	error
	held *QuorumError
}

func (e *ownLockError) Unwrap() []error { return []error{e.error, e.held} }

// checkNotInDo returns an error if ctx descends from the context of a function of this client's Do,
// which Shutdown would wait for.
func (c *Client) checkNotInDo(ctx context.Context) error {
	for s := scopeOf(ctx); s != nil; s = s.outer {
		if l := s.locks[0]; l.client == c && !l.delivered {
			return fmt.Errorf("redlock: %w: Shutdown under the context of Do's function for %s, which it would wait for", ErrInvalid, quote.Name(l.Name()))
		}
	}
	return nil
}
