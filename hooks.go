package redlock

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/lease"
	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/retry"
	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/node"
)

// This file delivers events to a Trace. A hook that the Trace does not set stays nil, so
// that it costs nothing.

func (t *Trace) nodeHooks() nodeset.Hooks {
	hooks := nodeset.Hooks{Suspect: t.Suspect}
	if t.Answered != nil {
		hooks.Answered = func(name string, op node.Op, a node.Answer, elapsed time.Duration) {
			t.Answered(AnsweredInfo{Node: name, Op: op, Vote: a.Vote, Elapsed: elapsed, Err: a.Err})
		}
	}
	if t.NodeChanged != nil {
		hooks.Changed = func(s nodeset.Status) { t.NodeChanged(nodeHealth(s)) }
	}
	if t.Orphan != nil {
		hooks.Cleanup = func(name string, c *node.Command, state nodeset.CleanupState) {
			t.Orphan(OrphanInfo{Node: name, Key: c.Key, Token: token.Value(c.Value).Token(), State: OrphanState(state)})
		}
	}
	return hooks
}

func (t *Trace) keyHooks(s *retry.Scheduler) lockkey.Hooks {
	hooks := lockkey.Hooks{Passed: s.Passed, Occupied: s.Occupied}
	if t.Healed != nil {
		hooks.Repaired = func(ctx context.Context, node, name, token string, lost bool) {
			t.Healed(ctx, HealedInfo{Node: node, Name: name, Token: token, Forgot: lost})
		}
	}
	if t.Numbered != nil {
		hooks.Fenced = func(ctx context.Context, name, token string, fence int64, rounds int) {
			t.Numbered(ctx, NumberedInfo{Name: name, Token: token, Fence: fence, Rounds: rounds})
		}
	}
	return hooks
}

func (t *Trace) retryHooks(quorum int) (hooks retry.Hooks) {
	if t.Attempt != nil {
		hooks.Attempt = func(call retry.Call, token string, try int, elapsed time.Duration, f *retry.Failure) {
			info := AttemptInfo{Name: call.Name, Call: call.ID, Token: token, Try: try, Elapsed: elapsed}
			if f != nil {
				info.Err = acquireError(call.Name, quorum, f)
			}
			t.Attempt(call.Context, info)
		}
	}
	if t.Wait != nil {
		hooks.Wait = func(call retry.Call, d time.Duration, node string) {
			t.Wait(call.Context, WaitInfo{Name: call.Name, Call: call.ID, Duration: d, Node: node})
		}
	}
	return hooks
}

// traced calls run between the AcquireStart and AcquireDone hooks.
func (a *acquisition) traced(run func() (*Lock, error)) (*Lock, error) {
	t := a.opts.Trace
	if t.AcquireStart != nil {
		t.AcquireStart(a.caller, AcquireStartInfo{Name: a.name, Call: a.id})
	}
	var began time.Time
	if t.AcquireDone != nil {
		began = time.Now()
	}
	l, err := run()
	if t.AcquireDone != nil {
		info := LockInfo{Name: a.name}
		if l != nil {
			info = l.info()
		}
		t.AcquireDone(a.caller, AcquireDoneInfo{LockInfo: info, Call: a.id, Elapsed: time.Since(began), Err: err})
	}
	if l != nil {
		l.announce()
	}
	return l, err
}

// announce allows the end of the lock to be traced, now that its acquisition has been.
func (l *Lock) announce() {
	l.mu.Lock()
	l.announced = true
	reason := l.reason
	l.mu.Unlock()
	if reason != nil {
		l.traceEnd(reason)
	}
}

func (l *Lock) traceEnd(reason error) {
	t := l.opts.Trace
	if t.Lost != nil && errors.Is(reason, ErrLost) {
		t.Lost(l.Name(), reason)
	}
	if t.Ended != nil {
		now, state := l.now(), l.state()
		t.Ended(l.key.Context(), EndedInfo{
			LockInfo: l.info(), Held: now - state.Since, LeastRemaining: state.LeastRemaining(now), TTL: state.TTL, Err: reason,
		})
	}
}

func (l *Lock) tracedExtend(ctx context.Context, terms lease.Terms, automatic bool) error {
	hook := l.opts.Trace.Extended
	if hook == nil {
		return l.extend(ctx, terms, automatic)
	}
	began := time.Now()
	err := l.extend(ctx, terms, automatic)
	hook(ctx, ExtendedInfo{LockInfo: l.info(), Automatic: automatic, Elapsed: time.Since(began), Remaining: l.Remaining(), Err: err})
	return err
}

func (l *Lock) info() LockInfo {
	wall := l.wall.Load()
	if wall == 0 {
		wall = time.Now().Add(l.lease.Since - l.now()).UnixNano()
		l.wall.Store(wall)
	}
	return LockInfo{Name: l.Name(), Token: l.Token(), Fence: l.Fence(), Since: time.Unix(0, wall)}
}
